"""One HTTP server that stands for every webhook and every object store."""

import hashlib
import threading
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timezone
from email.utils import format_datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from urllib.parse import parse_qs, unquote, urlsplit
from xml.sax.saxutils import escape

WEB_PORT = 12381


@dataclass(frozen=True)
class StoredObject:
    """An object in a bucket."""

    data: bytes
    metadata: dict[str, str]
    written: datetime

    @property
    def tag(self) -> str:
        """Its ETag."""
        return f'"{hashlib.md5(self.data).hexdigest()}"'


class Web(ThreadingHTTPServer):
    """Keeps what is posted as messages, and what is put as objects. Small objects are never posted in parts."""

    def __init__(self, host: str, port: int = WEB_PORT) -> None:
        super().__init__((host, port), _Handler)
        self.quota = float("inf")
        self.quota_error = (403, b"<Error><Code>QuotaExceeded</Code></Error>")
        self.undeletable: set[str] = set()
        # After the deletion of a backup, so many uploads still count its bytes.
        self.late_uploads = 0
        self.uncounted: list[int] = []
        self.after_deletion: Callable[[], object] = lambda: None
        self.messages: list[tuple[str, str]] = []
        self.objects: dict[str, StoredObject] = {}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def server_bind(self) -> None:
        # HTTPServer would ask the name service for the name of the address.
        TCPServer.server_bind(self)

    def stop(self) -> None:
        """Ends the server."""
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Web

    @property
    def _name(self) -> str:
        return unquote(urlsplit(self.path).path).strip("/")

    def do_POST(self) -> None:
        self.server.messages.append((self.path, self._body().decode()))
        self._respond(200)

    def do_PUT(self) -> None:
        metadata = {name: value for name, value in self.headers.items() if name.lower().startswith("x-amz-meta-")}
        stored = StoredObject(self._body(), metadata, datetime.now(timezone.utc))
        if self.headers["If-None-Match"] and self._name in self.server.objects:
            return self._respond(412, b"<Error><Code>PreconditionFailed</Code></Error>")
        stale = self.server.uncounted.pop() if self.server.uncounted else 0
        if stale + sum(len(one.data) for one in [stored, *self.server.objects.values()]) > self.server.quota:
            return self._respond(*self.server.quota_error)
        self.server.objects[self._name] = stored
        self._respond(200, headers={"ETag": stored.tag})

    def do_DELETE(self) -> None:
        if self._name in self.server.undeletable:
            return self._respond(403, b"<Error><Code>AccessDenied</Code></Error>")
        if (deleted := self.server.objects.pop(self._name, None)) and "/." not in self._name:
            self.server.uncounted = [len(deleted.data)] * self.server.late_uploads
            self.server.after_deletion()
        self._respond(204)

    def do_GET(self) -> None:
        if "/" not in self._name:
            return self._list()
        if not (stored := self.server.objects.get(self._name)):
            return self._respond(404, b"<Error><Code>NoSuchKey</Code></Error>")
        headers = stored.metadata | {"ETag": stored.tag, "Last-Modified": format_datetime(stored.written, usegmt=True)}
        if not self.headers["Range"]:
            return self._respond(200, stored.data, headers)
        first, last = self.headers["Range"].removeprefix("bytes=").split("-")
        part = stored.data[int(first) : int(last) + 1 if last else None]
        headers["Content-Range"] = f"bytes {first}-{int(first) + len(part) - 1}/{len(stored.data)}"
        self._respond(206, part, headers)

    do_HEAD = do_GET

    def log_message(self, format: str, *arguments: object) -> None:
        """Logs nothing."""

    def _list(self) -> None:
        query = {name: values[0] for name, values in parse_qs(urlsplit(self.path).query, True).items()}
        prefix, entries = query.get("prefix", ""), {}
        # As MinIO does.
        if {".", ".."} & set(prefix.split("/")):
            return self._respond(400, b"<Error><Code>XMinioInvalidResourceName</Code></Error>")
        for name, stored in sorted(self.server.objects.items()):
            bucket, key = name.split("/", 1)
            if bucket != self._name or not key.startswith(prefix) or "uploads" in query:
                continue
            if query.get("delimiter") and "/" in key[len(prefix) :]:
                folder = key[: key.index("/", len(prefix)) + 1]
                entries[folder] = f"<CommonPrefixes><Prefix>{escape(folder)}</Prefix></CommonPrefixes>"
            else:
                entries[key] = (
                    f"<Contents><Key>{escape(key)}</Key><Size>{len(stored.data)}</Size><ETag>{stored.tag}</ETag>"
                    f"<LastModified>{stored.written:%Y-%m-%dT%H:%M:%S}.000Z</LastModified></Contents>"
                )
        listed = "".join(entries.values())
        self._respond(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{listed}</ListBucketResult>".encode())

    def _body(self) -> bytes:
        return self.rfile.read(int(self.headers["Content-Length"] or 0))

    def _respond(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in ((headers or {}) | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
