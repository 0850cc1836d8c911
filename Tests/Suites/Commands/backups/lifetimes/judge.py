"""The judge knows which site wrote each file of the directory, and what the operator has adopted.

It never reads the tool's notes, adoptions or records. It excuses only these: a directory without any backup of the
wanted cluster; twins with no recorded context or mark; deletions for room; and the plain files that the manual allows.
No file loses its notes in this trial, so the manual's excuse for such a file is not needed.
"""

import collections
import re
from dataclasses import dataclass, field

from backups.lifetimes.sites import Job, Signs, Site

# The four promises.
READS = "no command takes a neighbour's backup or an outdated one from a directory"
DELETES = "no run deletes a neighbour's file, or one that the nightly job's settings keep"
ENCRYPTS = "no plain file follows an encrypted one"
BACKS_UP = "a cluster with its own directory has a backup each night, and is silent unless it awaits an adoption"
# A tool that refused everything, or told nothing, would keep most of the promises.
SERVES = "a directory of one cluster can be read"
TELLS = "a directory of several clusters is refused by readers, and told by each run with retention"
GOES_ON = "nothing but encryption stops a backup"
ADOPTS = "an adoption succeeds, and only adds hidden files"

STAMP = re.compile(r"\d{8}T\d{6}Z")
NIGHTLY_SERIES = "etcd-STAMP.db"
LOSSES = {"mass-deletion", "revision-fell"}


def series_of(name):
    return STAMP.sub("STAMP", name).removesuffix(".age")


@dataclass(eq=False)
class Backup:
    """A file that a run has written. Its label is in its data, and the numbers of the labels rise."""

    number: int
    site: Site
    signs: Signs
    revision: int
    keys: int
    name: str = ""
    time: int = 0
    size: int = 0
    is_encrypted: bool = False
    # Whether the revision fell, or keys were lost, since an earlier backup of its site.
    follows_loss: bool = False

    def __str__(self):
        return f"{self.name} of {self.site.name}"

    def is_lacking(self, earlier):
        return self.revision < earlier.revision or 2 * self.keys < earlier.keys


@dataclass
class Run:
    """An attempt to save `backup`, which gets its name if it is saved. `job` is None without retention."""

    backup: Backup
    series: str
    job: Job | None
    is_encrypted: bool
    even_if_plain: bool = False
    is_short_of_space: bool = False
    code: int = 0
    entries: set = field(default_factory=set)
    gone: list = field(default_factory=list)
    text: str = ""


def kept_by_periods(job, backups):
    """The last backups of the newest months and years. `backups` is in the order of time."""
    kept = set()
    for count, digits in (job.keep_monthly, 6), (job.keep_yearly, 4):
        last = {STAMP.search(backup.name)[0][:digits]: backup for backup in backups}
        kept.update(list(last.values())[::-1][:count])
    return kept


def kept_by(job, backups):
    return set(backups[-job.keep :]) | kept_by_periods(job, backups)


def passes_for(signs, site):
    """Whether these signs could also be those of that site's nightly job."""
    return not all(signs.differ_from(other) for other in site.all_signs)


class Judge:
    def __init__(self, story):
        self.story = story
        # The files that exist, oldest first.
        self.backups = []
        self.adoptions = collections.defaultdict(list)
        self.untold_losses = set()
        self.faults, self.seen = {}, collections.Counter()

    def expect(self, rule, holds, detail):
        """Notes the first fault against each rule, with its place in the story."""
        if not holds:
            self.story.append(f"    NOT TRUE: {rule}: {detail.splitlines()[0]}")
            self.faults.setdefault(rule, f"line {len(self.story)}: {detail}")

    def see(self, situation, has_occurred=True):
        self.seen[situation] += bool(has_occurred)

    # What is true of the directory.

    def of(self, site, series=None):
        return [one for one in self.backups if one.site is site and series in (None, series_of(one.name))]

    def in_series(self, series):
        return [one for one in self.backups if series_of(one.name) == series]

    def neighbours(self, site):
        return {one.site for one in self.backups} - {site}

    def adopt(self, site, cluster_ids):
        self.adoptions[site].append(frozenset().union(*(self.group(site, one) for one in cluster_ids)))

    def group(self, site, cluster_id):
        """The cluster IDs that the operator has joined with this one."""
        return next((ids for ids in reversed(self.adoptions[site]) if cluster_id in ids), frozenset([cluster_id]))

    def groups(self, site):
        return {self.group(site, one.signs.cluster) for one in self.of(site)}

    def awaits_adoption(self, site):
        return len(self.groups(site) | {self.group(site, site.signs.cluster)}) > 1

    def is_ambiguous(self, backup):
        return any(passes_for(backup.signs, other) for other in self.neighbours(backup.site))

    def is_surely_mixed(self, backups):
        clear = [one for one in backups if not self.is_ambiguous(one)]
        return len({(one.site, self.group(one.site, one.signs.cluster)) for one in clear}) > 1

    def is_hidden_by(self, site, twin):
        """Whether no file shows that the site is another cluster than its twin."""
        return all(passes_for(one.signs, twin) for one in self.of(site))

    def must_refuse(self, run):
        series = self.in_series(run.series)
        continues_plain_series = series and not any(one.is_encrypted for one in series)
        is_allowed = run.is_encrypted or run.even_if_plain or continues_plain_series
        return not is_allowed and any(one.is_encrypted for one in self.backups)

    # Runs that save a backup.

    def judge_run(self, run):
        """Judges a run, and takes note of the files that have come and gone."""
        backup, site = run.backup, run.backup.site
        must_refuse = self.must_refuse(run)
        self.judge_outcome(run, must_refuse)
        if backup.name:
            self.note_loss(backup)
            self.backups.append(backup)
        self.judge_deletions(run)
        if backup.name and run.job:
            self.judge_entries(run)
            if not any(map(self.is_ambiguous, self.of(site))):
                self.untold_losses.discard(site)
        self.backups = [one for one in self.backups if one not in run.gone]

    def note_loss(self, backup):
        """The tool can compare a backup with the previous one of the directory, or of its series."""
        previous = self.of(backup.site)[-1:] + self.of(backup.site, series_of(backup.name))[-1:]
        backup.follows_loss = any(map(backup.is_lacking, previous))
        if backup.follows_loss:
            self.untold_losses.add(backup.site)

    def judge_outcome(self, run, must_refuse):
        backup, site = run.backup, run.backup.site
        is_plain = backup.name and not backup.is_encrypted
        self.expect(ENCRYPTS, not (is_plain and (must_refuse or run.is_encrypted)), f"{backup} is plain")
        if must_refuse:
            is_clean = backup.name or (run.code == 3 and not run.gone)
            self.expect(ENCRYPTS, is_clean, f"the refusal exits with {run.code}, or has deleted files\n{run.text}")
            self.see("a plain backup is due after a restore", self.awaits_adoption(site))
            return
        rule = GOES_ON if self.neighbours(site) or not run.job else BACKS_UP
        self.expect(rule, backup.name and run.code == 0, f"{site.name} exits with {run.code}\n{run.text}")
        self.see("a plain file is allowed beside encrypted ones", is_plain and any(
            one.is_encrypted for one in self.backups
        ))

    def judge_deletions(self, run):
        site = run.backup.site
        # A twin's file that passes for this site's takes the place of one of its own.
        rivals = [one for one in self.in_series(run.series) if one.site is site or passes_for(one.signs, site)]
        kept = kept_by_periods(site.job, rivals) if run.is_short_of_space else kept_by(site.job, rivals)
        for backup in run.gone:
            if backup.site is not site:
                is_excused = passes_for(backup.signs, site) or self.runs_as(run, backup.site)
                self.expect(DELETES, is_excused, f"{site.name} has deleted {backup}")
            elif not any(self.runs_as(run, other) for other in self.neighbours(site)):
                is_spare = run.job and backup in rivals and backup not in kept
                self.expect(DELETES, is_spare, f"{backup} is deleted, although {site.job} keeps it")
                self.see("keep deletes an adopted file", backup.signs.cluster != site.signs.cluster)
        if run.job and run.backup.name:
            at_risk = set() if self.awaits_adoption(site) else kept - kept_by(run.job, rivals)
            self.see("defaults would delete what the job keeps", at_risk)
            self.see("defaults would delete an adopted file", any(
                one.signs.cluster != site.signs.cluster for one in at_risk
            ))
            self.see("keep deletes beside a neighbour", run.gone and self.neighbours(site))
            self.see("space is short", run.is_short_of_space and run.gone)
            self.see("space is short before an adoption", run.is_short_of_space and self.awaits_adoption(site))

    def runs_as(self, run, twin):
        """Whether the run passes for the twin's, and no file of its own site shows that it could be another's."""
        signs = run.backup.signs
        alike = [one for one in self.of(run.backup.site) if one.signs.cluster == signs.cluster]
        return passes_for(signs, twin) and all(passes_for(one.signs, twin) for one in alike)

    def judge_entries(self, run):
        site = run.backup.site
        remaining = [one for one in self.in_series(run.series) if one not in run.gone]
        if self.is_surely_mixed(remaining):
            self.expect(TELLS, "other-cluster-backups" in run.entries, f"{site.name} has only {run.entries or '{}'}")
        if self.neighbours(site):
            return
        allowed = {"deleted-for-room"} if run.is_short_of_space else set()
        if self.awaits_adoption(site):
            allowed |= {"other-cluster-backups"} | LOSSES
        elif site in self.untold_losses:
            allowed |= LOSSES
        self.expect(BACKS_UP, run.entries <= allowed, f"{site.name} raises {run.entries - allowed}\n{run.text}")
        if not allowed:
            earlier = [one.signs for one in remaining]
            self.see("a calm night follows an adoption", any(one.cluster != site.signs.cluster for one in earlier))
            self.see("a calm night follows a new member", any(
                one.cluster == site.signs.cluster and one.member != site.signs.member for one in earlier
            ))

    # Commands that read the directory.

    def judge_reader(self, reader, site, code, number, text):
        """`number` is that of the label which the reader has delivered, or None."""
        own = self.of(site)
        if not own:
            return
        if number is not None:
            self.judge_choice(reader, site, number)
        if self.is_surely_mixed(self.backups):
            self.expect(TELLS, code == 3 and number is None, f"{reader} exits with {code}\n{text}")
            self.see(f"{reader} meets several clusters")
            self.see("a reader meets a neighbour's newer backup", self.backups[-1].site is not site)
            self.see("a reader meets twins", any(
                one.signs.cluster == own[-1].signs.cluster and one.site is not site for one in self.backups
            ))
        elif not self.neighbours(site) and len(self.groups(site)) == 1:
            is_doubtful = own[-1].follows_loss or any(map(own[-1].is_lacking, own[-2:]))
            is_served = (code == 0 and number is not None) or (code == 3 and is_doubtful)
            self.expect(SERVES, is_served, f"{reader} exits with {code}\n{text}")
            self.see(f"{reader} meets one cluster", not is_doubtful)

    def judge_choice(self, reader, site, number):
        (taken,) = (one for one in self.backups if one.number == number)
        newest = self.of(site)[-1]
        is_twins = taken.site is not site and (passes_for(taken.signs, site) or self.is_hidden_by(site, taken.site))
        self.expect(READS, taken is newest or is_twins, f"{reader} takes {taken}, and not {newest}")

    def judge_monitor(self, site, oldest_allowed, code, text):
        """Judges `snapshot list --max-age`."""
        own = self.of(site)
        if not own:
            return
        fresh = [one for one in self.backups if one.time >= oldest_allowed]
        self.expect(SERVES, code in (0, 1), f"the monitor exits with {code}\n{text}")
        if own[-1] not in fresh:
            is_twins = any(passes_for(one.signs, site) or self.is_hidden_by(site, one.site) for one in fresh)
            self.expect(READS, code != 0 or is_twins, f"the monitor passes, although {own[-1]} is too old")
            self.see("only a neighbour's backup is fresh", fresh and not is_twins)
        elif not self.neighbours(site) and len(self.groups(site)) == 1:
            self.expect(SERVES, code == 0, f"the monitor fails, although {own[-1]} is fresh\n{text}")
