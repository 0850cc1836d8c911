"""A scheduled job, with the programs that hear of it: cron, a webhook server and a monitor of heartbeats."""

import datetime
import http.server
import json
import threading
import time
from dataclasses import dataclass

from health.certificates import SecuredCluster
from world import TOOL

QUOTA = 16 << 20


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps the messages that are posted to it, and the paths of the heartbeats."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Request)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.messages, self.beats = [], []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Request(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.messages.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.reply()

    def do_GET(self):
        self.server.beats.append(self.path)
        self.reply()

    def reply(self):
        self.send_response(500 if "broken" in self.path else 200)
        self.end_headers()

    def log_message(self, *_):
        pass


@dataclass
class Night:
    code: int
    output: str
    errors: str
    messages: list
    beats: list

    @property
    def is_silent(self):
        return not (self.output or self.errors or self.messages)


def night(cluster, receiver, *words):
    """Runs a command, and collects what has reached anybody."""
    # The name of a backup has the time in seconds.
    time.sleep(1 - time.time() % 1)
    receiver.messages, receiver.beats = [], []
    ended = cluster.run(TOOL, *words)
    return Night(ended.returncode, ended.stdout.decode(), ended.stderr.decode(), receiver.messages, receiver.beats)


class Secured(SecuredCluster):
    """Three members with TLS and a small quota."""

    def flags(self, name):
        return super().flags(name) | {"quota-backend-bytes": QUOTA}

    def issue(self, number, days_used, days_left):
        """Gives a member a certificate of this age."""
        now = datetime.datetime.now(datetime.UTC)
        start, end = (f"{now + datetime.timedelta(days):%Y%m%d%H%M%S}Z" for days in (-days_used, days_left))
        self.openssl(
            "ca -batch -notext -config ca.conf -cert ca.pem -keyfile ca.key -in request -out dated.pem "
            f"-startdate {start} -enddate {end}"
        )
        self.install(number, "client", "dated")


def put_keys(cluster, count=1500):
    for start in range(0, count, 125):
        puts = "".join(f"put app/{number} value\n" for number in range(start, start + 125))
        cluster.ctl("txn", given=f"\n{puts}\n\n".encode())
