#!/usr/bin/env python3
"""Packs a folder as an image of one layer, in the OCI layout with the index of `docker save` next to it.

    scripts/package/image.py ROOT FILE VERSION COMMIT SECONDS ARCHITECTURE
"""
import datetime
import gzip
import hashlib
import io
import json
import os
import shlex
import sys
import tarfile

root, target, version, commit, seconds, architecture = sys.argv[1:7]
seconds = int(seconds)
created = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
user = 10001
# The folders that the command writes to, with their owner and mode.
writable = {"tmp": (0, 0o1777), "var/lib/etcd-playbook": (user, 0o700)}


def entry(info):
    """The same in every build, whoever builds it."""
    owner, mode = writable.get(info.name, (0, 0o755 if info.isdir() or info.mode & 0o100 else 0o644))
    info.uid = info.gid = owner
    info.uname = info.gname = ""
    info.mode, info.mtime = mode, seconds
    return info


layer = io.BytesIO()
with tarfile.open(fileobj=layer, mode="w", format=tarfile.PAX_FORMAT) as tar:
    for name in sorted(os.listdir(root)):
        tar.add(os.path.join(root, name), arcname=name, filter=entry)
layer = layer.getvalue()

blobs = {}


def blob(content, media_type):
    digest = hashlib.sha256(content).hexdigest()
    blobs[f"blobs/sha256/{digest}"] = content
    return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(content)}


def text(value):
    return json.dumps(value, indent=1).encode()


def settings():
    """The settings of the Dockerfile's last stage, and the labels of this build."""
    labels = {"version": version, "revision": commit, "created": created}
    found = {"Env": [], "Labels": {f"org.opencontainers.image.{name}": value for name, value in labels.items()}}
    with open(os.path.join(os.path.dirname(__file__), "../../Dockerfile")) as file:
        lines = file.read().split("\nFROM ")[-1].splitlines()[1:]
    for instruction, _, rest in (line.partition(" ") for line in lines):
        if instruction in ("USER", "WORKDIR"):
            found["User" if instruction == "USER" else "WorkingDir"] = rest
        elif instruction in ("ENTRYPOINT", "CMD"):
            found[instruction.title()] = json.loads(rest)
        elif instruction == "ENV":
            found["Env"] += shlex.split(rest)
        elif instruction == "LABEL":
            found["Labels"].update(pair.split("=", 1) for pair in shlex.split(rest))
        elif instruction not in ("COPY", "#", ""):
            sys.exit(f"image.py does not know the instruction {instruction} of the Dockerfile.")
    return found


config = blob(text({
    "architecture": architecture,
    "os": "linux",
    "created": created,
    "config": settings(),
    "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]},
    "history": [{"created": created, "created_by": "make image"}],
}), "application/vnd.oci.image.config.v1+json")
packed = blob(gzip.compress(layer, 6, mtime=0), "application/vnd.oci.image.layer.v1.tar+gzip")
manifest = blob(text({
    "schemaVersion": 2,
    "mediaType": "application/vnd.oci.image.manifest.v1+json",
    "config": config,
    "layers": [packed],
}), "application/vnd.oci.image.manifest.v1+json")
name = f"etcd-playbook:{version}"
# Docker completes names before it looks for them in containerd, which stores this one unchanged.
manifest["annotations"] = {
    "org.opencontainers.image.ref.name": version, "io.containerd.image.name": f"docker.io/library/{name}"}


def path(part):
    return "blobs/sha256/" + part["digest"].removeprefix("sha256:")


files = {
    "oci-layout": text({"imageLayoutVersion": "1.0.0"}),
    "index.json": text({
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": [manifest],
    }),
    # For `docker load` of releases that do not read the OCI layout.
    "manifest.json": text([{"Config": path(config), "RepoTags": [name], "Layers": [path(packed)]}]),
    **blobs,
}
with tarfile.open(target, mode="w", format=tarfile.PAX_FORMAT) as tar:
    for file, content in files.items():
        info = tarfile.TarInfo(file)
        info.size, info.mtime, info.mode = len(content), seconds, 0o644
        tar.addfile(info, io.BytesIO(content))
