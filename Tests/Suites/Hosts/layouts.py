#!/usr/bin/env python3
"""Holds diagnose, check-upgrade, snapshot restore and rebuild to one answer for each way to write a systemd unit.

    layouts.py COMMAND

The member has its data in RIGHT. A second etcd runs in WRONG, where a misreading leads. systemd does not run here; the
trials of main.py have it.
"""

import fcntl
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from launcher import eventually, free_port, kill, launch, member_flags

START, FILE = "ExecStart=/usr/bin/etcd", "EnvironmentFile=FILES/settings"
DECOY = "Environment=ETCD_DATA_DIR=WRONG"
CONFIGURED = f"{DECOY}\n{START} --config-file FILES/settings"
YAML = {"name": "m1", "data-dir": "RIGHT", "initial-advertise-peer-urls": "PEER", "listen-peer-urls": "PEER",
        "listen-client-urls": "CLIENT", "advertise-client-urls": "CLIENT"}
# The lines of the unit, and the text of FILES/settings, which the layout "drop-in" has as a drop-in.
LAYOUTS = {
    "flag": (f"{START} --data-dir=RIGHT", ""),
    "quoted flag": (f'{START} "--data-dir=RIGHT"', ""),
    "repeated flag": (f"{START} --data-dir WRONG --data-dir RIGHT", ""),
    "empty wal-dir": (f"{START} --wal-dir= --data-dir RIGHT", ""),
    "host name": (f"{START} --data-dir BASE/%H/m1.etcd", ""),
    "file overrides Environment": (f"{FILE}\n{DECOY}\n{START}", "ETCD_DATA_DIR=RIGHT"),
    "file with CRLF": (f"{FILE}\n{START}", "ETCD_DATA_DIR=RIGHT\r\nA=b\r\n"),
    "drop-in": (f"{START} --data-dir WRONG", f"[Service]\nExecStart=\n{START} --data-dir RIGHT"),
    "variable as a word": (f"{FILE}\n{START} --data-dir ${{D}}", "D=RIGHT"),
    "variable with words": (f"{FILE}\n{START} $ARGS", 'ARGS="--data-dir RIGHT"'),
    "bash": (f'{FILE}\nExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"', "ETCD_DATA_DIR=RIGHT"),
    "YAML overrides variables": (CONFIGURED, "".join(f"{key}: {value}\n" for key, value in YAML.items())),
    "machine ID": (f"Environment=ETCD_NAME=%m ETCD_DATA_DIR=RIGHT\n{START}", ""),
    "state directory": (f"{START} --data-dir %S/../..RIGHT", ""),
    "continued lines": (f"{FILE}\n{START} $ARGS", 'ARGS="--data-dir \\\n  RIGHT"'),
    "variable in a path": (f"{FILE}\n{START} --data-dir BASE/${{N}}.etcd", "N=m1"),
    "quoted variable in bash": (FILE + r"""
        ExecStart=/bin/bash -c "/usr/bin/etcd --data-dir=\"${D}\"" """, "D=RIGHT"),
    "wildcard": (f"{DECOY}\nEnvironmentFile=FILES/set*\n{START}", "ETCD_DATA_DIR=RIGHT"),
    "spaces": (f"{DECOY}\n{FILE}\n{START}", "ETCD_DATA_DIR = RIGHT"),
    "export": (f"{FILE}\n{START}", "ETCD_DATA_DIR=RIGHT\nexport ETCD_DATA_DIR=WRONG"),
    "relative path": (f"WorkingDirectory=BASE\n{START} --data-dir m1.etcd", ""),
    "no data directory": (f"WorkingDirectory=BASE\n{START}", ""),
    "JSON": (CONFIGURED, json.dumps(YAML)),
    "YAML with CRLF": (CONFIGURED, "".join(f"{key}: {value}\r\n" for key, value in YAML.items())),
}


def start(name):
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    flags = member_flags(name, base / f"{name}.etcd", client, peer, {name: peer})
    process = launch(flags | {"election-timeout": "1000", "heartbeat-interval": "100"})
    eventually("etcd serves", lambda: urllib.request.urlopen(f"{client}/health", timeout=5))
    return process, client, peer


def install(name):
    root = base / name.replace(" ", "-")
    unit, (lines, settings) = root / "etc/systemd/system/etcd.service", LAYOUTS[name]
    drop_in = f"{unit}.d/own.conf" if name == "drop-in" else ""
    common = " ".join(f"ETCD_{key.upper().replace('-', '_')}={YAML[key]}" for key in YAML if key != "data-dir")
    files = {
        unit: f"[Service]\nEnvironment={common}\n{lines}\n", Path(drop_in or root / "settings"): settings,
        root / "etc/machine-id": "m1\n", root / "var/lib/empty": "", root / "systemctl":
        f"#!/bin/sh\nprintf '%s\\n' Id=etcd.service LoadState=loaded FragmentPath={unit} DropInPaths={drop_in}"}
    for path, text in files.items():
        text = text.replace("RIGHT", "BASE/m1.etcd").replace("WRONG", "BASE/other.etcd").replace("BASE", str(base))
        text = re.sub(r"\b(FILES|PEER|CLIENT)\b", lambda m: {"PEER": peer, "CLIENT": client}.get(m[0], str(root)), text)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        path.chmod(0o755)
    link = Path(f"{root}{base}")
    link.parent.mkdir(parents=True, exist_ok=True)
    link.symlink_to(base)
    return root


def tool(root, line):
    done = subprocess.run(
        [sys.argv[1], *line.split()], cwd=root, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        env=os.environ | {"ETCD_PLAYBOOK_TEST_ROOT": str(root), "XDG_STATE_HOME": str(root),
                          "ETCDCTL_ENDPOINTS": client, "PATH": f"{root}:{os.environ['PATH']}"})
    return " ".join((done.stdout + done.stderr).split())


def while_running(root):
    output = tool(root, "snapshot restore ../b.db --data-dir elsewhere")
    assert re.search(r"reads its data from \S*/m1.etcd,", output), (root, output)
    output = tool(root, "do rebuild from=../b.db go-back=true -- env HOST={host}")
    assert "--confirm rebuild" in output and "/m1.etcd" in output, (root, output)
    output = tool(root, f"check-upgrade --to 3.{min(minor + 1, 7)} --format json")
    assert '"target"' in output and "the ETCD_ variables" not in output, (root, output)


def when_corrupt(root):
    output = tool(root, "diagnose --etcd-config etc/systemd/system/etcd.service --format json")
    # A host without systemd may have no machine ID, and the member's name is unknown then.
    identity = Path("/etc/machine-id")
    is_unknown = root.name == "machine-ID" and not (identity.exists() and identity.read_text().strip())
    expected = "set only when etcd starts" if is_unknown else '"cause": "damaged"'
    assert expected in output and "other.etcd" not in output, (root, output)


with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(6) as pool:
    base = Path(folder).resolve()
    (base / socket.gethostname()).symlink_to(".")
    other, (member, client, peer) = start("other")[0], start("m1")
    try:
        minor = int(json.load(urllib.request.urlopen(f"{client}/version"))["etcdserver"].split(".")[1])
        tool(base, "snapshot save b.db")
        roots = [install(name) for name in LAYOUTS]
        list(pool.map(while_running, roots))
        kill(member)
        (base / "m1.etcd/member/snap/db").write_bytes(b"x" * 32768)
        list(pool.map(when_corrupt, roots))
        with open(base / "m1.etcd/member/snap/db") as other_reader:
            fcntl.flock(other_reader, fcntl.LOCK_SH)
            when_corrupt(roots[0])
    finally:
        kill(member)
        kill(other)
print(f"{len(roots)} layouts agree")
