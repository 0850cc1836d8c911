"""Years in the life of a cluster and its directory of backups, in which everything happens in a random order.

The seed chooses the kind of store, and what tells twins apart. Weeks pass between two events, without any run. Each
event is followed by a night, by a monitor and by readers. A neighbour stays for a few events, and an adoption can be
late, so the events overlap.
"""

import dataclasses
import itertools
import random
import tempfile
from pathlib import Path

from backups.lifetimes.commands import READERS, Commands
from backups.lifetimes.judge import ADOPTS, NIGHTLY_SERIES
from backups.lifetimes.sites import Host, Job, Site
from backups.lifetimes.stores import KINDS, open_store
from backups.volume import mounting
from backups.year import DAY
from launcher import kill

TWINS_DIFFER_BY = "context", "mark", "context", "nothing"
# A life goes on until all of these have occurred.
SITUATIONS = {
    "a plain backup is due after a restore", "a plain file is allowed beside encrypted ones",
    "keep deletes an adopted file", "defaults would delete what the job keeps", "keep deletes beside a neighbour",
    "defaults would delete an adopted file", "space is short", "space is short before an adoption",
    "a calm night follows an adoption", "a calm night follows a new member",
    "a reader meets a neighbour's newer backup", "a reader meets twins", "only a neighbour's backup is fresh",
    "the printed adoption is run", "an adoption names no cluster",
    *(f"{reader} meets {what}" for reader in READERS for what in ("one cluster", "several clusters")),
}
# A short life has one situation for each promise.
SITUATIONS_OF_SHORT_LIFE = {
    "a reader meets a neighbour's newer backup", "defaults would delete what the job keeps",
    "a plain backup is due after a restore", "a calm night follows an adoption",
}
MOST_EXTRA_EVENTS = 60


class Life:
    def __init__(self, host, store, seed):
        self.host, self.random = host, random.Random(seed)
        self.commands = Commands(host, store)
        self.judge, self.tell = self.commands.judge, self.commands.tell
        self.twins_differ_by = TWINS_DIFFER_BY[seed % len(TWINS_DIFFER_BY)]
        self.serials = itertools.count(1)
        job = Job(self.random.choice([2, 3, 10]), self.random.choice([10, 12]), self.random.choice([0, 3]))
        self.production = self.new_site("production", job)
        # The site that shares the directory, and for how many more events.
        self.visitor, self.stay = None, 0

    def new_site(self, name, job, twin_of=None):
        job = dataclasses.replace(job, compress=self.chance(0.3))
        address = "127.0.0.1" if self.twins_differ_by == "mark" else "127.0.0.2"
        site = Site(self.host, name, job, address, self.twins_differ_by == "context", twin_of)
        self.tell(f"{name} {site.signs.cluster:x}: starts with {job}")
        return site

    def chance(self, share):
        return self.random.random() < share

    def sites(self):
        return [self.production, self.visitor] if self.visitor else [self.production]

    def any_site(self):
        """Production, or at times a visitor that has a backup."""
        return self.visitor if self.judge.of(self.visitor) and self.chance(0.4) else self.production

    def any_backup(self, site):
        """The newest nightly backup, or at times an earlier one. A twin may have deleted all of them."""
        if not self.judge.of(site, NIGHTLY_SERIES):
            self.commands.back_up(site, site.job)
        return self.random.choice(self.judge.of(site, NIGHTLY_SERIES)[-3 if self.chance(0.3) else -1 :])

    # The course of time.

    def begin(self):
        """The first run by hand comes as soon as the job keeps more files than the defaults do."""
        for _ in range(9):
            self.pass_days(31)
            self.night()
        self.run_by_hand()

    def live(self, rounds):
        """Returns the situations that have not occurred."""
        self.begin()
        for _ in range(rounds):
            for event in self.shuffled_events():
                self.go_through(event)
        # The files of twins that differ by nothing never make a directory mixed.
        wanted = SITUATIONS - ({"a reader meets twins"} if self.twins_differ_by == "nothing" else set())
        more = itertools.chain.from_iterable(self.shuffled_events() for _ in itertools.count())
        for event in itertools.islice(more, MOST_EXTRA_EVENTS):
            if self.judge.faults or not self.missing(wanted):
                break
            self.go_through(event)
        return self.missing(wanted)

    def live_shortly(self):
        """Has only a few events, in a fixed order. Returns the situations that have not occurred."""
        self.begin()
        self.lose_host()
        self.night()
        self.settle()
        self.night()
        self.look()
        self.neighbour_comes()
        return self.missing(SITUATIONS_OF_SHORT_LIFE)

    def shuffled_events(self):
        events = [
            self.restore_by_tool, self.restore_by_etcdutl, self.start_empty, self.replace_member, self.neighbour_comes,
            self.twin_comes, self.run_by_hand, self.save_by_hand, self.lose_variables, self.lose_host,
            self.run_short_of_space, self.restore_on_small_store, self.refresh_neighbour,
        ]
        return self.random.sample(events, len(events))

    def missing(self, situations):
        return {situation for situation in situations if not self.judge.seen[situation]}

    def go_through(self, event):
        self.pass_days(self.random.randrange(20, 90))
        self.tell(f"--- {event.__name__}")
        event()
        self.night()
        self.look()
        self.tidy_up()

    def pass_days(self, days):
        self.host.now = (self.host.now // DAY + days) * DAY + 7200

    def night(self, sites=None):
        self.pass_days(1)
        sites = sites or self.sites()
        for site in self.random.sample(sites, len(sites)):
            self.commands.back_up(site, site.job)

    def look(self):
        """Runs the monitor, and the two readers that have met such a directory least often."""
        self.commands.monitor(self.sites())
        what = "several clusters" if self.judge.is_surely_mixed(self.judge.backups) else "one cluster"
        readers = self.random.sample(READERS, len(READERS))
        for reader in sorted(readers, key=lambda reader: self.judge.seen[f"{reader} meets {what}"])[:2]:
            self.commands.read(reader, self.any_site())

    def tidy_up(self):
        """The operator does what the entries advise, but not always at once."""
        has_acted = False
        for site in self.sites():
            if self.judge.awaits_adoption(site) and self.chance(0.7):
                self.adopt(site)
                has_acted = True
        self.stay -= 1
        if self.visitor and self.stay < 0:
            self.visitor_leaves()
            has_acted = True
        if has_acted:
            self.look()

    def adopt(self, site):
        """Adopts the whole directory if it is the site's own. Otherwise names a backup for each of its IDs."""
        words = ["snapshot", "adopt", self.commands.address]
        if self.judge.neighbours(site):
            named = {one.signs.cluster: one for one in self.judge.of(site) if not self.judge.is_ambiguous(one)}
            if len(named) > 1:
                names = [self.random.choice([one.name, self.commands.path(one)]) for one in named.values()]
                self.commands.adopt(site, words + names, named)
        else:
            self.commands.adopt(site, words, {one.signs.cluster for one in self.judge.of(site)})
            self.judge.see("an adoption names no cluster")

    def settle(self):
        """Gives production its directory back, as one cluster."""
        if self.visitor:
            self.visitor_leaves()
        if self.judge.awaits_adoption(self.production):
            self.adopt(self.production)

    # What happens to a cluster.

    def restore_by_tool(self):
        """The operator runs the printed command at once. A run by hand comes before the first night."""
        site = self.any_site()
        backup = self.any_backup(site)
        adoption = self.commands.restore(site, backup)
        self.judge.expect(ADOPTS, adoption, "snapshot restore prints no adoption")
        if adoption and not self.judge.is_ambiguous(backup):
            self.commands.adopt(site, adoption, {backup.signs.cluster, site.signs.cluster})
            self.judge.see("the printed adoption is run")
        self.run_by_hand(site)

    def restore_by_etcdutl(self, site=None, has_new_token=False):
        """With the old token, the cluster can get an ID that it has had before."""
        site = site or self.any_site()
        backup = self.any_backup(site)
        if has_new_token or self.chance(0.5):
            site.token = f"token-{next(self.serials)}"
        self.restore_from(site, backup)

    def restore_from(self, site, backup):
        site.restore_with_etcdutl(self.host.unpack(self.commands.content(backup)))
        self.tell(f"{site.name} {site.signs.cluster:x}: is restored by etcdutl from {backup}")

    def start_empty(self):
        """The member starts with the ID that its flags give. The applications write their keys again a day later."""
        site = self.any_site()
        site.start_empty()
        self.tell(f"{site.name} {site.signs.cluster:x}: starts empty")
        self.night()
        self.look()
        site.fill()

    def replace_member(self):
        """A mark belongs to a member ID, so twins that differ only by their marks keep their members."""
        if self.twins_differ_by == "mark" or self.chance(0.7):
            self.settle()
        site = self.any_site()
        site.replace_member()
        self.tell(f"{site.name} {site.signs.cluster:x}: has a new member")

    # Other clusters.

    def welcome(self, name, twin_of=None):
        """Another cluster begins to use the directory. For two nights, only its backups succeed."""
        job = Job(keep=self.random.choice([1, 2]), encrypt_for=self.production.job.encrypt_for)
        self.visitor = self.new_site(f"{name}-{next(self.serials)}", job, twin_of)
        if twin_of and self.chance(0.6):
            # With the data of the other site, not even the revision tells them apart.
            self.restore_from(self.visitor, self.any_backup(twin_of))
        self.stay = self.random.randrange(3)
        for _ in range(2):
            self.night([self.visitor])
        self.look()

    def neighbour_comes(self):
        if self.visitor:
            self.visitor_leaves()
        self.welcome("staging")

    def twin_comes(self):
        """The twin has production's flags. Production is restored with its flags first, if its IDs are others."""
        self.settle()
        if self.production.signs != self.production.signs_of_flags:
            self.restore_by_etcdutl(self.production, has_new_token=True)
            self.night()
            self.settle()
        self.welcome("twin", twin_of=self.production)
        assert self.visitor.signs.cluster == self.production.signs.cluster

    def refresh_neighbour(self):
        """The neighbour is restored from production's backup, so the printed adoption must not be run."""
        if not self.visitor:
            self.welcome("staging")
        self.commands.restore(self.visitor, self.any_backup(self.production))

    def visitor_leaves(self):
        self.commands.move_out(self.visitor)
        kill(self.visitor.process)
        self.visitor = None
        self.night()

    # What happens to the job.

    def run_by_hand(self, site=None):
        """The shell lacks the job's variables, and perhaps its context. The operator remembers only the key."""
        site = site or self.any_site()
        self.commands.back_up(site, Job(encrypt_for=site.job.encrypt_for), by_context=self.chance(0.5))

    def save_by_hand(self):
        site = self.any_site()
        for prefix in "etcd", "before-upgrade":
            self.commands.save(site, prefix, is_encrypted=self.chance(0.5) and bool(site.job.encrypt_for))
        self.look()

    def lose_variables(self):
        """For two nights, the job lacks one of its variables, or all of them."""
        site = self.any_site()
        name = self.random.choice(["keep", "keep_monthly", "encrypt_for", None])
        job = dataclasses.replace(site.job, **{name: getattr(Job, name)}) if name else Job()
        for _ in range(2):
            self.pass_days(1)
            self.commands.back_up(site, job)

    def lose_host(self):
        """The backups are encrypted from now on. After a restore, the job is set up again without its variables."""
        for site in self.sites():
            site.job = dataclasses.replace(site.job, encrypt_for=self.host.recipient)
        self.tell("the jobs encrypt their backups")
        self.night()
        self.commands.restore(self.production, self.any_backup(self.production))
        self.pass_days(1)
        self.commands.back_up(self.production, Job())
        prefix = self.random.choice(["etcd", "for-support"])
        self.commands.save(self.production, prefix, is_encrypted=False, even_if_plain=True)
        self.commands.save(self.production, prefix, is_encrypted=False)

    def run_short_of_space(self):
        """Waits for a night in which the manual lets the job make room."""
        for _ in range(4):
            if self.commands.can_make_room(self.production):
                self.pass_days(1)
                self.commands.back_up_without_space(self.production)
                return
            self.night([self.production])

    def restore_on_small_store(self):
        self.commands.restore(self.production, self.any_backup(self.production))
        self.run_short_of_space()


def report(life, heading):
    """The story with its faults, and the details of the first fault against each rule."""
    story = [f"{number:4} {line}" for number, line in enumerate(life.commands.story, 1)]
    faults = [f"not true: {rule}: {detail}" for rule, detail in life.judge.faults.items()]
    return "\n".join([heading, *story, *faults, heading])


@mounting
def lifetimes(first=0, seeds=3, rounds=1):
    """In each round, each kind of event happens once. A round lasts about two years. With 0 rounds, a life is short."""
    for seed in range(first, first + seeds):
        kind = KINDS[seed % len(KINDS)]
        with tempfile.TemporaryDirectory() as folder, open_store(kind, host := Host(Path(folder))) as store:
            life = Life(host, store, seed)
            heading = f"seed {seed}: {kind}, twins differ by {life.twins_differ_by}"
            try:
                missing = life.live(rounds) if rounds else life.live_shortly()
            except Exception as error:
                raise AssertionError(report(life, heading)) from error
            finally:
                for site in life.sites():
                    kill(site.process)
            assert not life.judge.faults, report(life, heading)
            assert not missing, report(life, f"{heading}: these situations have not occurred: {missing}")
            print(f"{heading}: {(host.now - host.start) // DAY} days, {len(life.commands.story)} lines of story")
