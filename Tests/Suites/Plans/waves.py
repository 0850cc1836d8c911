"""A relay that counts how often a client of gRPC waits for responses before it sends further requests."""

import select
import socket
import threading

PREFACE, FRAME_HEAD, HEADERS = 24, 9, 1


class Requests:
    """Finds the beginnings of requests in what a client of HTTP/2 sends."""

    def __init__(self):
        self.rest, self.skipped = b"", PREFACE

    def count(self, data):
        self.rest += data
        found = 0
        while len(self.rest) >= self.skipped + FRAME_HEAD:
            head = self.rest[self.skipped:self.skipped + FRAME_HEAD]
            self.rest = self.rest[self.skipped + FRAME_HEAD:]
            self.skipped = int.from_bytes(head[:3], "big")
            found += head[3] == HEADERS
        return found


class WaveCounter:
    """Holds all responses back until both sides are quiet. The requests up to then are one wave.

    Requests that wait for each other need a wave each, however fast the machine is. Requests that do not wait share
    their waves, unless the client pauses for longer than `quiet` seconds between them.
    """

    def __init__(self, endpoint, quiet):
        self.port, self.quiet, self.waves = int(endpoint.rsplit(":", 1)[1]), quiet, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.peers, self.clients, self.held, self.requests = {}, {}, [], 0
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            ready = select.select([self.listener, *self.peers], [], [], self.quiet if self.held else None)[0]
            for source in ready:
                if source is self.listener:
                    self.accept()
                elif source in self.peers:
                    self.forward(source)
            if not ready:
                self.release()

    def accept(self):
        client, server = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.port))
        for side in client, server:
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.peers |= {client: server, server: client}
        self.clients[client] = Requests()

    def forward(self, source):
        try:
            data = source.recv(1 << 20)
            if data and source in self.clients:
                self.requests += self.clients[source].count(data)
                self.peers[source].sendall(data)
            elif data:
                self.held.append((self.peers[source], data))
        except OSError:
            data = b""
        if not data:
            self.release()
            for side in source, self.peers[source]:
                del self.peers[side]
                self.clients.pop(side, None)
                side.close()

    def release(self):
        self.waves += self.requests > 0
        for client, data in self.held:
            try:
                client.sendall(data)
            except OSError:
                continue
        self.held, self.requests = [], 0
