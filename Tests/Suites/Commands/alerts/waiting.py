"""Runs that depend on what others do: on a cluster that starts, or on the receiver of a webhook."""

import http.server
import threading

from launcher import ETCDCTL, eventually, kill
from world import TOOL, Cluster

PUT = "{action: put, with: {key: /deployed, value: v2}}"


def write(cluster, name, *steps):
    (cluster.folder / name).write_text(f"version: 2\nname: job\nsteps: [{', '.join(steps)}]\n")


def late_cluster():
    """A run that begins by waiting also waits for the first member, within its own limit."""
    with Cluster() as cluster:
        kill(cluster.members[0])
        wait = "do", "wait-for", "until=cluster.healthy"
        write(cluster, "brief.yaml", "{action: check-health, retry: {attempts: 2, backoff: 10ms}}", PUT)
        write(cluster, "patient.yaml", "{action: check-health, retry: {attempts: 20, backoff: 200ms}}", PUT)
        cluster.tool(*wait, "timeout=1s", code=69)
        cluster.tool(*wait, "--max-duration", "1s", code=69)
        write(cluster, "slow.yaml", "{action: check-health, retry: {attempts: 9, backoff: 1m}}")
        cluster.tool("run", "slow.yaml", "--max-duration", "1s", code=69)
        cluster.tool("run", "brief.yaml", code=69)
        cluster.tool("plan", "patient.yaml", code=69)

        lines = (*wait, "timeout=1h"), (*wait, "timeout=1h"), ("run", "patient.yaml")
        runs = [cluster.follow(TOOL, *line, "--progress", "plain") for line in lines]
        for _, output in runs:
            errors = output.with_suffix(".errors")
            eventually("the run waits", lambda errors=errors: "Waiting for the cluster" in errors.read_text())
        runs[0][0].terminate()
        assert runs[0][0].wait(200) == 143
        cluster.start(0)
        for process, output in runs[1:]:
            assert process.wait(200) == 0, output.read_text() + output.with_suffix(".errors").read_text()
        assert b"v2" in cluster.ctl("get", "/deployed")


def dead_cluster():
    """Without any limit, a run gives up on a cluster that has never responded, and calls its webhook."""
    messages = []

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            messages.append(self.rfile.read(int(self.headers["content-length"])))
            self.send_response(204)
            self.end_headers()

    with Cluster(3) as cluster, http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        wait = "{action: wait-for, with: {until: cluster.healthy}}"
        sections = {
            "nightly": f'notify: {{url: "http://127.0.0.1:{server.server_port}/"}}', "plain": "",
            "defaults": "defaults: {timeout: 1h}"}
        for name, section in sections.items():
            (cluster.folder / f"{name}.yaml").write_text(f"version: 2\nname: job\n{section}\nsteps: [{wait}, {PUT}]\n")

        def waiting(*words):
            process, output = cluster.follow(TOOL, "run", *words, "--lock-timeout", "1h", "--progress", "plain")
            eventually("the run waits", lambda: "Waiting for the cluster" in output.with_suffix(".errors").read_text())
            return process

        for number in 1, 2:
            kill(cluster.members[number])
        eventually("the quorum is lost", lambda: cluster.run(ETCDCTL, "get", "x").returncode)
        patient = [waiting("plain.yaml")]
        kill(cluster.members[0])
        patient += [waiting("defaults.yaml"), waiting("plain.yaml", "--max-duration", "1h")]
        cluster.tool("run", "nightly.yaml", code=69, says="To wait longer, give the step a timeout")
        assert len(messages) == 1 and b"unreachable" in messages[0], messages
        # The others began earlier, and still wait.
        for number in range(3):
            cluster.start(number)
        assert [process.wait(200) for process in patient] == [0, 0, 0]
        server.shutdown()


def writing_webhook():
    """A check may depend on the receiver of a message, unless the run would change the cluster before it knows."""
    with Cluster() as cluster:

        class Receiver(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["content-length"]))
                if self.path == "/app":
                    cluster.ctl("put", "/ready", "yes")
                self.send_response(204)
                self.end_headers()

        with http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            message = f'{{action: notify, with: {{url: "http://127.0.0.1:{server.server_port}/app"}}}}'
            read = "{id: ready, action: get, with: {key: /ready}}"
            check = "{action: assert, with: {that: [steps.ready.outputs.count == 1]}}"
            write(cluster, "early.yaml", message, PUT, read, check)
            cluster.tool("run", "early.yaml", code=1, says="with a watch step")
            write(cluster, "chat.yaml", message.replace("/app", "/chat"), read, check, PUT)
            cluster.tool("run", "chat.yaml", code=1)
            assert not cluster.ctl("get", "/", "--prefix")

            write(cluster, "job.yaml", message, read, check, PUT)
            cluster.tool("plan", "job.yaml", "--out", "job.plan")
            for file in "job.plan", "job.yaml":
                cluster.tool("run", file)
                assert cluster.ctl("del", "/", "--prefix") == b"2\n"
            server.shutdown()
