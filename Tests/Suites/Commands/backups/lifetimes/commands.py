"""The commands that an operator and the jobs run on the directory. Each goes into the story, and before the judge."""

import dataclasses
import itertools
import json
import re
import shutil

from backups.lifetimes.judge import ADOPTS, NIGHTLY_SERIES, SERVES, Backup, Judge, Run, kept_by_periods, series_of
from backups.lifetimes.sites import LABEL
from backups.series import is_encrypted
from backups.year import stamp

DIRECTORY = "backups"
READERS = "snapshot restore", "snapshot export", "diff", "restore-keys", "undelete"


def newest_label(text):
    """A database also has the earlier labels in its history."""
    return max(map(int, re.findall(r"backup-number-(\d{6})", text)), default=None)


def outputs(ended):
    """The command line and what it has printed. A JSON report only repeats the error."""
    printed = "" if "json" in ended.args else ended.stdout
    return f"{' '.join(ended.args[1:])}\n{printed}{ended.stderr}"


def entries_of(ended):
    """The entries of a run. A command line that is rejected has no report."""
    return json.loads(ended.stdout or "{}").get("attention", [])


class Commands:
    def __init__(self, host, store):
        self.host, self.store = host, store
        self.address = store.address(DIRECTORY)
        self.story = []
        self.judge = Judge(self.story)
        self.numbers = itertools.count(1)

    def tell(self, text):
        self.story.append(f"{stamp(self.host.now)} {text}")

    def tool(self, *words, variables=None):
        ended = self.host.tool(*words, variables=variables)
        self.store.date_new_files(self.host.start, self.host.now)
        return ended

    def names(self):
        return self.store.names(DIRECTORY)

    def path(self, backup):
        return f"{self.address}/{backup.name}"

    def content(self, backup):
        return self.store.read(f"{DIRECTORY}/{backup.name}")

    # Saving.

    def back_up(self, site, job, by_context=True, is_short_of_space=False):
        """Runs the built-in playbook with the variables of `job`."""
        run = Run(self.label(site, by_context), NIGHTLY_SERIES, job, is_encrypted=bool(job.encrypt_for))
        run.is_short_of_space = is_short_of_space
        words = "run", "backup", "--set", f"folder={self.address}", *site.connection(by_context)
        lost = [name for name, value in vars(job).items() if value != getattr(site.job, name)]
        what = f"run backup {site.connection(by_context)[0]}{' without ' if lost else ''}{', '.join(lost)}"
        self.perform(run, what, words, job.variables())

    def save(self, site, prefix, is_encrypted, even_if_plain=False):
        """Saves a snapshot without retention, which records no context."""
        name = f"{prefix}-{stamp(self.host.now + 300)}.db{'.age' if is_encrypted else ''}"
        run = Run(self.label(site, has_context=False), series_of(name), None, is_encrypted, even_if_plain)
        arguments = [f"encrypt-for={self.host.recipient}"] * is_encrypted + ["even-if-plain=true"] * even_if_plain
        words = "snapshot", "save", f"{self.address}/{name}", *arguments, *site.connection()
        self.perform(run, f"snapshot save {name}{' even-if-plain' * even_if_plain}", words)

    def label(self, site, has_context):
        """Writes a new label into the cluster. Returns the backup that would have it."""
        number = next(self.numbers)
        revision = site.set_label(f"backup-number-{number:06}")
        signs = site.signs if has_context else dataclasses.replace(site.signs, context=None)
        return Backup(number, site, signs, revision, site.count_keys())

    def perform(self, run, what, words, variables=None):
        before = self.names()
        ended = self.tool(*words, "--format", "json", variables=variables)
        after, backup = self.names(), run.backup
        for name in after - before:
            if not name.startswith("."):
                backup.name, backup.time = name, self.host.now
                content = self.content(backup)
                backup.size, backup.is_encrypted = len(content), is_encrypted(content)
        entries = entries_of(ended)
        run.code, run.entries = ended.returncode, {entry["code"] for entry in entries}
        run.text = outputs(ended) if run.code else "\n".join(entry["message"] for entry in entries)
        run.gone = [one for one in self.judge.backups if one.name not in after]
        saved = [f"+{backup.name} (revision {backup.revision}, {backup.keys} keys)"] if backup.name else []
        results = [f"exit {run.code}", *saved, *(f"-{one.name}" for one in run.gone), *sorted(run.entries)]
        self.tell(f"{backup.site.name} {backup.signs.cluster:x}: {what}: {' '.join(results)}")
        self.judge.judge_run(run)

    def can_make_room(self, site):
        """Whether the manual lets the next nightly run delete a file that is large enough for its backup."""
        series, names = self.judge.in_series(NIGHTLY_SERIES), self.names()
        group = self.judge.group(site, site.signs.cluster)
        own = [one for one in series if one.site is site and one.signs.cluster in group]
        if len(series) <= site.job.keep or any(map(self.judge.is_ambiguous, own)):
            return False
        marked = {one for one in own if any(name.startswith(f".{one.name}.before-") for name in names)}
        spare = set(own[:-1]) - kept_by_periods(site.job, own) - marked
        return any(one.size > 0.8 * own[-1].size for one in spare)

    def back_up_without_space(self, site):
        self.tell("the store has room for only two thirds of a backup")
        self.store.leave(self.judge.of(site, NIGHTLY_SERIES)[-1].size * 2 / 3)
        self.back_up(site, site.job, is_short_of_space=True)
        self.store.enlarge()

    # Reading.

    def read(self, reader, site):
        """Asks the directory for the label of that site."""
        site.lose_label()
        ended, delivered = {
            "snapshot restore": self.read_by_restore, "snapshot export": self.read_by_export, "diff": self.read_by_diff,
            "restore-keys": self.read_by_restore_keys, "undelete": self.read_by_undelete,
        }[reader](site)
        number = newest_label(delivered)
        taken = [f", takes {one}" for one in self.judge.backups if one.number == number]
        self.tell(f"{site.name}: {reader}: exit {ended.returncode}{''.join(taken)}")
        self.judge.judge_reader(reader, site, ended.returncode, number, outputs(ended))

    def decrypting(self, *words):
        return self.tool(*words, "--decrypt-with", str(self.host.key))

    def read_by_restore(self, _site):
        folder = self.host.folder / "restored"
        shutil.rmtree(folder, ignore_errors=True)
        ended = self.decrypting("snapshot", "restore", self.address, "--data-dir", str(folder))
        return ended, "".join(path.read_text("latin-1") for path in folder.glob("member/snap/db"))

    def read_by_export(self, _site):
        path = self.host.folder / "exported.json"
        path.unlink(missing_ok=True)
        ended = self.decrypting("snapshot", "export", self.address, "--key", LABEL, "--to", str(path))
        return ended, path.read_text() if path.exists() else ""

    def read_by_diff(self, site):
        ended = self.decrypting("diff", self.address, "--prefix", LABEL, "--values", *site.connection())
        return ended, ended.stdout

    def read_by_restore_keys(self, site):
        arguments = f"key={LABEL}", f"from={self.address}", f"decrypt-with={{file: {self.host.key}}}"
        return self.tool("do", "restore-keys", *arguments, "--yes", *site.connection()), site.label()

    def read_by_undelete(self, site):
        return self.decrypting("undelete", LABEL, "--from", self.address, "--yes", *site.connection()), site.label()

    def monitor(self, sites):
        ended = self.tool("snapshot", "list", self.address, "--max-age", "26h")
        self.tell(f"snapshot list --max-age 26h: exit {ended.returncode}")
        for site in sites:
            self.judge.judge_monitor(site, self.host.now - 26 * 3600, ended.returncode, outputs(ended))

    # Restoring and adopting.

    def restore(self, site, backup):
        """Restores a named file with the tool. Returns the words of the adoption that it prints."""
        site.lose_disk()
        ended = self.decrypting("snapshot", "restore", self.path(backup), *site.restore_flags(), "--format", "json")
        self.judge.expect(SERVES, ended.returncode == 0, f"the named file {backup} is not restored\n{outputs(ended)}")
        site.start()
        self.tell(f"{site.name} {site.signs.cluster:x}: is restored by the tool from {backup}")
        return json.loads(ended.stdout).get("adoption", [])[1:]

    def adopt(self, site, words, cluster_ids):
        """Runs an adoption, by which the operator means to join these IDs of the site."""
        before = self.names()
        ended = self.tool(*words, "--yes")
        after = self.names()
        self.tell(f"{site.name}: {' '.join(words).replace(self.address, 'DIRECTORY')}: exit {ended.returncode}")
        only_adds = before <= after and all(name.startswith(".") for name in after - before)
        detail = f"it exits with {ended.returncode}, and changes {sorted(before ^ after)}\n{outputs(ended)}"
        self.judge.expect(ADOPTS, ended.returncode == 0 and only_adds, detail)
        if ended.returncode == 0:
            self.judge.adopt(site, cluster_ids)

    def move_out(self, site):
        """Moves the files of a site, with the hidden files that are named after them, to its own directory."""
        for backup, name in itertools.product(self.judge.of(site), self.names()):
            if name == backup.name or name.startswith(f".{backup.name}."):
                self.store.move(f"{DIRECTORY}/{name}", f"{site.name}/{name}")
        self.judge.backups = [one for one in self.judge.backups if one.site is not site]
        self.tell(f"{site.name} gets its own directory, and its files are moved there")
