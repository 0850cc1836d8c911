"""Stores for the benchmarks: MinIO, a distant one that serves a week of a follower's files from memory, and SFTP."""
import asyncio
import bisect
import contextlib
import hashlib
import os
import struct
import subprocess
import sys
import threading
import time
import urllib.parse

from harness import free_port

PROGRAMS = os.path.abspath(os.path.join(os.path.dirname(__file__), "../.tools/stores/bin"))
DELAY = 0.02
FILES_OF_A_WEEK = 7 * 24 * 720


def is_installed():
    return all(os.path.exists(f"{PROGRAMS}/{name}") for name in ("minio", "rclone"))


@contextlib.contextmanager
def running(command, port, folder, **variables):
    """Starts a store, and gives the variables with which etcd-playbook and rclone reach it."""
    address = f"http://127.0.0.1:{port}"
    env = {
        "AWS_ACCESS_KEY_ID": "testkey", "AWS_SECRET_ACCESS_KEY": "testsecret", "AWS_REGION": "us-east-1",
        "AWS_ENDPOINT_URL_S3": address, "AWS_EC2_METADATA_DISABLED": "true", "RCLONE_CONFIG": f"{folder}/rclone.conf",
        "RCLONE_CONFIG_STORE_TYPE": "s3", "RCLONE_CONFIG_STORE_PROVIDER": "Minio", "RCLONE_CONFIG_STORE_ENV_AUTH": "true",
        "RCLONE_CONFIG_STORE_ENDPOINT": address, "RCLONE_CONFIG_STORE_REGION": "us-east-1",
        "PATH": f"{os.environ['PATH']}:{PROGRAMS}"}
    store = subprocess.Popen(command, env=dict(os.environ, **variables), stdout=subprocess.DEVNULL)
    try:
        mkdir = [f"{PROGRAMS}/rclone", "-q", "--retries", "30", "--retries-sleep", "1s", "mkdir", "store:backups"]
        subprocess.run(mkdir, env=dict(os.environ, **env), check=True, stderr=subprocess.DEVNULL)
        yield env
    finally:
        store.kill()
        store.wait()


def minio(folder):
    port = free_port()
    command = [
        f"{PROGRAMS}/minio", "server", "--quiet", f"{folder}/store", "--address", f"127.0.0.1:{port}",
        "--console-address", f"127.0.0.1:{free_port()}"]
    return running(command, port, folder, MINIO_ROOT_USER="testkey", MINIO_ROOT_PASSWORD="testsecret", MINIO_UPDATE="off")


def distant(folder):
    """It has `week/`, and `thousand/` with the last 1,000 files. The key `lost` was deleted 50 minutes ago."""
    port = free_port()
    return running([sys.executable, __file__, str(port)], port, folder)


@contextlib.contextmanager
def distant_sftp(folder, round_trip):
    """Serves `folder`/remote behind a relay that delays, and gives the variables that make it the remote `far`."""
    port, near = free_port(), free_port()
    os.mkdir(f"{folder}/remote")
    rclone = f"{PROGRAMS}/rclone"
    password = subprocess.run([rclone, "obscure", "secret"], capture_output=True, text=True, check=True).stdout
    with open(f"{folder}/rclone.conf", "w") as file:
        file.write(f"[far]\ntype = sftp\nhost = 127.0.0.1\nport = {near}\nuser = test\npass = {password}")
    env = {"RCLONE_CONFIG": f"{folder}/rclone.conf", "PATH": f"{os.environ['PATH']}:{PROGRAMS}"}
    server = subprocess.Popen(
        [rclone, "serve", "sftp", f"{folder}/remote", "--addr", f"127.0.0.1:{port}", "--user", "test", "--pass", "secret",
         "--cache-dir", f"{folder}/cache"], env=dict(os.environ, **env), stderr=subprocess.DEVNULL)
    threading.Thread(target=lambda: asyncio.run(relay(near, port, round_trip)), daemon=True).start()
    try:
        while subprocess.run([rclone, "-q", "lsf", "far:"], env=dict(os.environ, **env), capture_output=True).returncode:
            if server.poll() is not None:
                sys.exit("rclone serve sftp did not start")
        yield env
    finally:
        server.kill()
        server.wait()


async def relay(near, far, round_trip):
    """Forwards a port. Each direction takes half of the round trip, and a new connection a whole one."""
    async def forward(reader, writer):
        queue = asyncio.Queue()

        async def deliver():
            while (piece := await queue.get())[1]:
                await asyncio.sleep(piece[0] - time.monotonic())
                writer.write(piece[1])
            writer.close()

        delivery = asyncio.create_task(deliver())
        with contextlib.suppress(ConnectionError):
            while data := await reader.read(1 << 16):
                queue.put_nowait((time.monotonic() + round_trip / 2, data))
        queue.put_nowait((0, b""))
        await delivery

    async def connect(reader, writer):
        await asyncio.sleep(round_trip)
        with contextlib.suppress(ConnectionError), contextlib.closing(writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", far)
            await asyncio.gather(forward(reader, far_writer), forward(far_reader, writer))

    await (await asyncio.start_server(connect, "127.0.0.1", near)).serve_forever()


def segment(number, end):
    """A file with one change, in the form of ChangeSegment.swift."""
    revision, is_deletion = number + 2, number == FILES_OF_A_WEEK - 600
    place = struct.pack(">Q", revision) + b"_" + bytes(8) + (b"t" if is_deletion else b"")
    item = b"\x0a\x04lost" if is_deletion else b"\x0a\x04busy\x10\x02\x20\x02\x2a\x80\x20" + bytes(4096)
    head = struct.pack("<10Q", 1, revision, revision, 1, moment(number, end) * 1000, revision, 0, 0, 0, 1)
    content = b"etcdlog2" + head + struct.pack("<BI", len(place), len(item)) + place + item
    return content + hashlib.sha256(content).digest()


def moment(number, end):
    return end - 5 * (FILES_OF_A_WEEK - number)


class DistantStore:
    """Answers the requests for lists and objects of S3, each after DELAY."""

    def __init__(self):
        self.end = int(time.time())
        self.numbers = {}
        for place, first in ("week", 0), ("thousand", FILES_OF_A_WEEK - 1000):
            for number in range(first, FILES_OF_A_WEEK):
                stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(moment(number, self.end)))
                self.numbers[f"{place}/history/log/{number + 2:019}-{number + 2:019}-{stamp}.seg"] = number
        self.names = sorted(self.numbers)
        self.sizes = [len(segment(number, self.end)) for number in (0, FILES_OF_A_WEEK - 600)]

    def listing(self, query):
        prefix = query.get("prefix", "")
        start = int(query.get("continuation-token", bisect.bisect_left(self.names, prefix)))
        names = [name for name in self.names[start:start + 1001] if name.startswith(prefix)]
        entries = "".join(
            f"<Contents><Key>{name}</Key><LastModified>2026-01-01T00:00:00.000Z</LastModified>"
            f"<Size>{self.sizes[self.numbers[name] == FILES_OF_A_WEEK - 600]}</Size></Contents>" for name in names[:1000])
        more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{start + 1000}</NextContinuationToken>"
        return f"<ListBucketResult>{more if len(names) > 1000 else ''}{entries}</ListBucketResult>".encode()

    def answer(self, target):
        url = urllib.parse.urlsplit(target)
        name = urllib.parse.unquote(url.path).removeprefix("/backups").strip("/")
        if not name:
            return 200, self.listing(dict(urllib.parse.parse_qsl(url.query))) if url.query else b""
        return (200, segment(self.numbers[name], self.end)) if name in self.numbers else (404, b"")

    async def serve(self, reader, writer):
        with contextlib.suppress(asyncio.IncompleteReadError, ConnectionError), contextlib.closing(writer):
            while True:
                method, target, _ = (await reader.readuntil(b"\r\n\r\n")).decode().split(" ", 2)
                status, body = self.answer(target)
                await asyncio.sleep(DELAY)
                head = f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n"
                head += "Last-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\n"
                # Only a request that reads has no body.
                head += "\r\n" if method in ("GET", "HEAD") else "Connection: close\r\n\r\n"
                writer.write(head.encode() + (b"" if method == "HEAD" else body))
                if method not in ("GET", "HEAD"):
                    return


async def main():
    server = await asyncio.start_server(DistantStore().serve, "127.0.0.1", int(sys.argv[1]), backlog=256)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
