"""Stands in for kubectl. The directory CLUSTER has a file for each object, and `exec` runs its command on this host."""

import json
import os
import subprocess
import sys
from pathlib import Path

cluster = Path(os.environ["CLUSTER"])
assert sys.argv[1:3] == ["-n", "shop"], sys.argv
match sys.argv[3:]:
    case ["get", "events", *_]:
        print("the claim is in use", end="")
    case ["get", kind, name, *_]:
        file = cluster / f"{kind}-{name}"
        print(file.read_text() if file.exists() else "", end="")
    case ["run", name, *_, overrides]:
        for file in f"pod-{name}", "last":
            (cluster / file).write_text(json.dumps(json.loads(overrides.removeprefix("--overrides="))))
    case ["wait", *_]:
        sys.exit("timed out" if os.environ["FAULT"] == "pending" else 0)
    case ["exec", name, "--", "etcd-playbook", *words] if (cluster / f"pod-{name}").exists():
        done = subprocess.run([os.environ["ETCD_PLAYBOOK"], *words], stdout=subprocess.PIPE)
        sys.stdout.buffer.write(done.stdout[:-4096] if os.environ["FAULT"] == "cut" else done.stdout)
        sys.exit(done.returncode)
    case ["delete", "pod", name, *_]:
        (cluster / f"pod-{name}").unlink()
    case words:
        sys.exit(f"unexpected: {words}")
