"""The hosts of lab.sh or kubeadm-lab.sh, and the blocks of the docs that run on them."""

import contextlib
import glob
import os
import re
import subprocess
import textwrap
import time

HERE = os.path.dirname(os.path.abspath(__file__))
LAB = os.environ.get("LAB_SCRIPT", f"{HERE}/lab.sh")
MEMBERS = ["m1", "m2", "m3"]


def on(host, script, code=0):
    """Runs a script as root in /root, and returns its output. `code` is the expected exit code; None for any."""
    done = subprocess.run(
        [LAB, "exec", host, "bash", "-ec", script], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True, timeout=900)
    assert code in (None, done.returncode), f"on {host}, exit code {done.returncode}:\n{script}\n{done.stdout}"
    return done.stdout


def write(host, path, text, mode="644"):
    on(host, f"install -D -m {mode} /dev/stdin {path} <<'END-OF-FILE'\n{textwrap.dedent(text).strip()}\nEND-OF-FILE")


def block(page, words):
    """The one block of a page of the docs that has these words, outputs aside."""
    [path] = glob.glob(f"{HERE}/../../../docs/*/{page}")
    with open(path) as file:
        fences = re.findall(r"^ *```(\w+)\n(.*?)^ *```", file.read(), re.M | re.S)
    blocks = [text for language, text in fences if words in text and language != "output"]
    assert len(blocks) == 1, f"{page} has {len(blocks)} blocks with {words}"
    return textwrap.dedent(blocks[0])


def install_package(hosts):
    for host in hosts:
        on(host, "echo /opt/files/lib >/etc/ld.so.conf.d/swift.conf; ldconfig; cd /opt/files\n"
           + block("installing.md", "apt install"))


def expect(output, *phrases):
    for phrase in phrases:
        assert phrase in " ".join(output.split()), f"no {phrase!r} in:\n{output}"


def eventually(host, test, seconds=180):
    end = time.monotonic() + seconds
    while "it holds" not in (output := on(host, f"{{ {test}; }} && echo it holds", None)):
        assert time.monotonic() < end, f"on {host}, this never held: {test}\n{output}"
        time.sleep(0.5)


def serves():
    """Waits until etcdctl finds three healthy voters."""
    eventually("op", "etcdctl endpoint health && [ $(etcdctl member list | grep -c ', started, .*false') = 3 ]")


def each(script):
    """The output of a script on each member."""
    return [on(host, script) for host in MEMBERS]


@contextlib.contextmanager
def writer(pause=8):
    """Writes through each member meanwhile. No write may be lost, and none may pause as it does without a quorum."""
    process = subprocess.Popen([LAB, "write", "3600"], stdout=subprocess.PIPE, text=True)
    try:
        time.sleep(2)
        yield
        serves()
    finally:
        process.terminate()
        result = process.communicate()[0].strip()
        print(f"    {result}", flush=True)
    assert process.returncode == 0 and float(re.search(r"longest pause (\S+)", result)[1]) < pause, result


@contextlib.contextmanager
def authentication():
    """Enables authentication meanwhile. The user old-op is the common name of the operator's certificate."""
    on("op", "for user in root old-op; do etcdctl user add $user:secret-of-$user\n"
       "etcdctl user grant-role $user root; done\n"
       "etcdctl auth enable")
    try:
        yield
    finally:
        on("op", "etcdctl auth disable; etcdctl user delete root; etcdctl user delete old-op", None)


def follower():
    status = on("op", "etcdctl endpoint status").splitlines()
    return next(host for host, line in zip(MEMBERS, status, strict=True) if line.split(", ")[4] == "false")
