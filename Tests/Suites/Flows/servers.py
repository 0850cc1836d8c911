"""The servers of the test, all on loopback: one member of etcd, a relay that loses a response, and a webhook."""

import contextlib
import socket
import socketserver
import tempfile
import threading
from http.server import BaseHTTPRequestHandler

from launcher import eventually, free_port, kill, launch, member_flags
from Plans.etcd import Etcd


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Webhook(Server):
    def __init__(self):
        self.paths = []
        super().__init__(WebhookRequest)


class WebhookRequest(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.server.paths.append(self.path)
        self.send_response(200)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        """The judges read `paths` instead."""


class Relay(Server):
    """Forwards to etcd. It breaks the connection that first writes a value of `doomed`, once etcd has the value."""

    def __init__(self, port, etcd):
        self.port, self.etcd, self.doomed = port, etcd, set()
        super().__init__(RelayedConnection)


class RelayedConnection(socketserver.BaseRequestHandler):
    is_muted = False

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.port)) as member:
            for end in (member, self.request):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self.forward_responses, args=[member], daemon=True)
            responses.start()
            with contextlib.suppress(ConnectionError):
                self.forward_requests(member)
            with contextlib.suppress(OSError):
                member.shutdown(socket.SHUT_RDWR)
            responses.join()

    def forward_requests(self, member):
        recent = b""
        while data := self.request.recv(65536):
            # The value can arrive in two pieces.
            recent = recent[-100:] + data
            if value := next((value for value in self.server.doomed if value.encode() in recent), None):
                self.server.doomed = self.server.doomed - {value}
                self.lose_response(member, data, value)
                return
            member.sendall(data)

    def lose_response(self, member, data, value):
        self.is_muted = True
        member.sendall(data)
        # The end of the request may still be on its way.
        self.request.settimeout(0.01)

        def is_written():
            with contextlib.suppress(TimeoutError):
                member.sendall(self.request.recv(65536))
            return any(value in stored for stored in self.server.etcd.keys().values())

        eventually("etcd has applied the write", is_written, pause=0.01)

    def forward_responses(self, member):
        with contextlib.suppress(OSError):
            while data := member.recv(65536):
                if not self.is_muted:
                    self.request.sendall(data)
            self.request.shutdown(socket.SHUT_RDWR)


class Servers(contextlib.ExitStack):
    def start(self):
        folder = self.enter_context(tempfile.TemporaryDirectory(prefix="etcd-flows-"))
        port = free_port()
        client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{free_port()}"
        self.callback(kill, launch(member_flags("m1", folder, client, peer, {"m1": peer}), "--unsafe-no-fsync"))
        self.etcd = Etcd(client)
        eventually("etcd takes a write", self.etcd.mark)
        self.relay = self.enter_context(Relay(port, self.etcd))
        self.webhook = self.enter_context(Webhook())
