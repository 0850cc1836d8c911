"""Runs the command of each rendered container on real members, outside Kubernetes."""

import os
import re
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import APPLICATION, CLAIM, ENCRYPTED, OWN_JOB, REPOSITORY, Release, jobs


class Commands(unittest.TestCase):
    def test_each_job_succeeds_and_keeps_its_encrypted_backup_in_its_folder(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        command = os.environ["ETCD_PLAYBOOK"]
        release = Release(APPLICATION, CLAIM, ENCRYPTED, jobs(
            backup={"inputs": {"keep": 14, "detect_mass_deletion": False}}, own=OWN_JOB,
            weekly={"playbook": "rolling-defragmentation", "schedule": "@weekly",
                    "inputs": {"min_reclaim_share": "10%"}}))
        (root / "playbooks").symlink_to(REPOSITORY / "playbooks")
        (root / "own").mkdir()
        (root / "own/own.yaml").write_text(release.of_kind("ConfigMap")[0]["data"]["playbook.yaml"])
        lines = []
        for pod in release.pods.values():
            # Kubernetes turns $$ into $, and each path of the pod is below the temporary folder here.
            self.assertNotIn("$", "".join(pod.container["args"]).replace("$$", ""))
            words = [re.sub("(^|=)/", rf"\1{root}/", word).replace("$$", "$") for word in pod.container["args"]]
            lines.append(shlex.join([command, *words, "--state-dir", f"{root}/state"]))
        sandbox = [command, "sandbox", "--tls", "--etcd", os.environ["ETCD_SANDBOX_ETCD"]]
        done = subprocess.run(
            [*sandbox, "--", "sh", "-ec", "\n".join(lines)], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        saved = {str(file.parent.relative_to(root)): file.read_bytes()[:18] for file in root.glob("backups/**/*.db")}
        folders = "backups/shop/etcd-backup", "backups/shop/etcd-own"
        self.assertEqual(saved, dict.fromkeys(folders, b"age-encryption.org"))
