"""The chart's alerts, as `promtool test rules` evaluates them on the metrics of kube-state-metrics."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import ALERT, BUCKET, CONTROL_PLANE, Release, jobs

OVERDUE, MISSING = "EtcdPlaybookJobOverdue", "EtcdPlaybookJobMetricsMissing"
STEP = 300
HOUR = 3600


def metrics(successes, hours, cronjob="etcd-backup", namespace="shop"):
    """A CronJob that was created at hour 0, succeeded at these hours, and was scraped for so many hours."""
    times = range(0, hours * HOUR + 1, STEP)
    latest = [max((int(hour * HOUR) for hour in successes if hour * HOUR <= time), default="_") for time in times]
    labels = f'{{namespace="{namespace}", cronjob="{cronjob}", job="kube-state-metrics"}}'
    return [{"series": "kube_cronjob_created" + labels, "values": f"0+0x{len(times) - 1}"},
            {"series": "kube_cronjob_status_last_successful_time" + labels, "values": " ".join(map(str, latest))}]


class Alerts(unittest.TestCase):
    def expect(self, series, firing, **job):
        """`firing` has the one alert that fires at each of some hours, or None."""
        [rule] = Release(CONTROL_PLANE, BUCKET, ALERT, jobs(backup=job)).of_kind("PrometheusRule")
        labels = 'alertstate="firing", cronjob="etcd-backup", namespace="shop", severity="warning"'
        checks = [{"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{int(hour * 60)}m",
                   "exp_samples": [{"labels": f'ALERTS{{alertname="{name}", {labels}}}', "value": 1}] if name else []}
                  for hour, name in firing.items()]
        test = {"interval": f"{STEP}s", "input_series": series, "promql_expr_test": checks}
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "rules.json").write_text(json.dumps(rule["spec"]))
            Path(folder, "test.json").write_text(
                json.dumps({"rule_files": ["rules.json"], "evaluation_interval": f"{STEP}s", "tests": [test]}))
            done = subprocess.run(
                ["promtool", "test", "rules", "test.json"], cwd=folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_job_on_time_is_silent_even_if_a_run_is_late_and_slow(self):
        self.expect(metrics([24, 48 + 2.9, 72, 96], 100), dict.fromkeys(range(100)))

    def test_a_new_job_is_silent_before_its_first_scrape_and_its_first_run(self):
        self.expect([], {0: None, 0.4: None})
        self.expect(metrics([], 30), dict.fromkeys(range(27)))

    def test_a_job_that_has_never_succeeded(self):
        others = metrics([10, 27], 30, cronjob="other") + metrics([10, 27], 30, namespace="other")
        self.expect(metrics([], 30) + others, {28: OVERDUE})

    def test_a_job_that_stops_and_recovers(self):
        self.expect(metrics([2, 26, 74], 80), {52: None, 54: OVERDUE, 73: OVERDUE, 75: None})

    def test_metrics_that_have_gone_or_never_came(self):
        self.expect(metrics([2], 5) + metrics([2], 50, cronjob="other"), {5.25: None, 6: MISSING, 50: MISSING})
        self.expect([], {1: MISSING})

    def test_the_limit_follows_from_the_schedule(self):
        limits = {"*/15 * * * *": 4, "0 */6 * * *": 9, "0 1,13 * * *": 27, "@weekly": 171, "0 4 * * sun": 171,
                  "0 4 1 * *": 747}
        for schedule, hours in limits.items():
            self.expect(metrics([], hours + 1), {hours: None, hours + 1: OVERDUE}, schedule=schedule)
        self.expect(metrics([], 40), {30: None, 31: OVERDUE}, timeout="5h")
        self.expect(metrics([], 40), {36: None, 37: OVERDUE}, overdueAfter="36h")
