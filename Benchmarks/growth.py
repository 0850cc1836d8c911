"""The same work at two sizes: ten times the work must not take more than ten times as long."""
import glob
import os
import tempfile
import time

from harness import Server, measure, playbook, put_steps


def bench_growth(table, options, folder):
    """Steps on many keys and on large values, at two sizes: time grows with the work, and memory does not."""
    def step(text, *flags, **variables):
        book = playbook(f"{folder}/growth.yaml", f"  - action: {text}\n    timeout: 30m\n")
        return measure(
            [options.command, "run", book, "--yes", "--confirm", "benchmark", "--progress", "none", *flags],
            dict(server.env, **variables))[:2]

    target = f"{folder}/growth.json"
    for count in (100_000, 1_000_000):
        server = Server(folder)
        measure([options.client, server.endpoint, "fill", str(count)])
        listed = step("get\n    with: {prefix: many/}", "--format", "json")
        table.add(f"get of {count:,} keys, listed in JSON", "s", [listed], None)
        # The command then looks for the password in all output, even if the server asks for none.
        listed = step("get\n    with: {prefix: many/}", "--format", "json", ETCDCTL_USER="root:Zx81kqpw")
        table.add(f"get of {count:,} keys, listed in JSON, with a password", "s", [listed], None)
        for what, text in (
                ("get of {:,} keys", "get\n    with: {prefix: many/}"),
                ("mirror of {:,} keys", "mirror\n    with: {prefix: many/, to-prefix: copy/}"),
                ("delete of {:,} keys", "delete\n    with: {prefix: many/}")):
            table.add(what.format(count), "s", [step(text)], None)
        server.stop()
    for count in (100, 1_000):
        server = Server(folder)
        measure([options.client, server.endpoint, str(count), "4", str(1 << 20)])
        for what, text in (
                ("get of {:,} values of 1 MiB", "get\n    with: {prefix: benchmark/}"),
                ("export of {:,} values of 1 MiB", f"export\n    with: {{prefix: benchmark/, to: {target}, overwrite: true}}")):
            table.add(what.format(count), "s", [step(text)], None)
        server.stop()


def bench_sizes(table, options, folder):
    """Many steps, users, journals and backups."""
    for count in (1_000, 10_000):
        server, place = Server(folder), tempfile.mkdtemp(dir=folder)
        server.env["XDG_STATE_HOME"] = place
        stamps = [time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - 60 * i)) for i in range(1, count + 1)]

        def run(steps):
            book = playbook(f"{place}/sizes.yaml", steps)
            return measure(
                [options.command, "run", book, "--yes", "--confirm", "benchmark", "--progress", "none"], server.env)[:2]

        run(put_steps(1, "first"))
        journal, = glob.glob(f"{place}/etcd-playbook/runs/*.jsonl")
        with open(journal) as file:
            first_line = file.readline()
        for stamp in stamps:
            with open(f"{os.path.dirname(journal)}/{stamp}-0000.jsonl", "w") as file:
                file.write(first_line)
        table.add(f"a run next to {count:,} interrupted journals", "s", [run(put_steps(1, "second"))], None)

        measure(["etcdctl", "snapshot", "save", f"{place}/small"], server.env)
        for stamp in stamps:
            os.link(f"{place}/small", f"{place}/{stamp}.db")
        keep = f"  - action: snapshot\n    with: {{to: '{place}/${{{{ run.stamp }}}}.db', keep: 8}}\n"
        table.add(f"keep 8 of {count:,} backups", "s", [run(keep)], None)

        users = "".join(f"        - {{name: user-{i}, no-password: true, roles: [shop]}}\n" for i in range(count // 10))
        bootstrap = "  - action: auth-bootstrap\n    with:\n      enable: false\n      roles: [{name: shop}]\n"
        table.add(f"auth-bootstrap of {count // 10:,} users", "s", [run(f"{bootstrap}      users:\n{users}")], None)

        loop = f"  - action: put\n    for-each: {list(range(1000))}\n    with: "
        run("".join(f"{loop}{{key: '{i}/${{{{ item }}}}', value: x}}\n" for i in range(count // 1000)))
        for form in "html", "junit":
            report = measure([options.command, "history", "last", "--report", f"{form}={place}/report"], server.env)
            table.add(f"{form} report of {count:,} steps, from the journal", "s", [report[:2]], None)
        server.stop()
