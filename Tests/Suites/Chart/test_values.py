"""What the chart renders for each kind of values, and which values it refuses."""

import json
import subprocess
import unittest

import yaml
from chart import (
    ALERT,
    APPLICATION,
    BUCKET,
    CHART,
    CLAIM,
    CONTROL_PLANE,
    ENCRYPTED,
    NODE,
    OWN_JOB,
    OWN_PLAYBOOK,
    PUBLIC_KEY,
    REPOSITORY,
    Release,
    helm,
    jobs,
)

WEEKLY = {"playbook": "kubeadm-weekly", "schedule": "0 4 * * 0"}
DEFRAGMENT = {"playbook": "rolling-defragmentation", "schedule": "0 4 * * 0"}
HEARD = {"webhook": {"secret": "urls"}} | jobs(backup={"heartbeat": {"secret": "urls"}})
IDENTITY = {"backups": {"bucket": "s3://backups"}, "serviceAccount": {"annotations": {"example.com/role": "backup"}}}
EXTRAS = {
    "image": {"tag": "1", "pullSecrets": ["registry"]}, "env": {"AWS_REGION": "eu-central-1"},
    "podLabels": {"team": "a"}, "podAnnotations": {"mesh": "off"}, "priorityClassName": "high",
    "nodeSelector": {"zone": "a"}, "tolerations": [{"operator": "Exists"}], "serviceAccount": {"name": "existing"},
    "extraVolumes": [{"name": "store", "configMap": {"name": "store"}}],
    "extraVolumeMounts": [{"name": "store", "mountPath": "/store"}]}
KINDS = [
    [CONTROL_PLANE, BUCKET, ENCRYPTED, ALERT],
    [CONTROL_PLANE, NODE, HEARD, jobs(weekly=WEEKLY)],
    [CONTROL_PLANE, CLAIM, EXTRAS],
    [CONTROL_PLANE, IDENTITY, {"etcd": {"endpoints": ["https://10.0.0.1:2379"]}}],
    [APPLICATION, BUCKET, ALERT, HEARD, EXTRAS, jobs(weekly=DEFRAGMENT)],
    [APPLICATION, CLAIM, ENCRYPTED, jobs(own=OWN_JOB)],
    [APPLICATION, IDENTITY, {"etcd": {"tls": {"cert": "", "key": ""}}}],
    [{"etcd": {"endpoints": ["http://etcd:2379"]}}, jobs(backup={"enabled": False}, weekly=DEFRAGMENT)],
]


def own(old, new):
    assert old in OWN_PLAYBOOK
    return jobs(own=OWN_JOB | {"playbookText": OWN_PLAYBOOK.replace(old, new)})


def calling(step):
    return own("  - block:\n", f"  - block:\n      - {step}\n")


class Rendering(unittest.TestCase):
    def test_each_kind_passes_the_lint_and_has_restricted_pods(self):
        for values in KINDS:
            with self.subTest(values):
                lint = helm("lint", "--strict", CHART, values=values)
                self.assertEqual(lint.returncode, 0, lint.stdout)
                pods = Release(*values).pods.values()
                self.assertTrue(pods)
                for pod in pods:
                    self.check_restrictions(pod, is_application=CONTROL_PLANE not in values)

    def check_restrictions(self, pod, is_application):
        *_, shipped = yaml.safe_load_all((REPOSITORY / "packaging/kubernetes/weekly.yaml").read_text())
        model = shipped["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        self.assertEqual(pod.container["securityContext"], model["containers"][0]["securityContext"])
        for field in "automountServiceAccountToken", "enableServiceLinks", "restartPolicy":
            self.assertEqual(pod.spec[field], model[field])
        self.assertEqual((pod.job["concurrencyPolicy"], pod.job["jobTemplate"]["spec"]["backoffLimit"]), ("Forbid", 0))
        self.assertFalse([field for field in pod.spec if field.startswith("host")])
        self.assertEqual({mount["name"] for mount in pod.container["volumeMounts"]}, set(pod.volumes))
        of_host = {volume["hostPath"]["path"] for volume in pod.volumes.values() if "hostPath" in volume}
        if is_application:
            self.assertEqual(of_host, set())
            self.assertTrue(pod.spec["securityContext"]["runAsNonRoot"])
            self.assertEqual(pod.spec["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
        else:
            self.assertLessEqual(of_host, {volume["hostPath"]["path"] for volume in model["volumes"]})
            self.assertEqual(pod.spec["securityContext"], model["securityContext"])

    def test_no_two_jobs_share_a_folder_and_all_are_encrypted(self):
        for place, start in (BUCKET, "s3://backups/prod/"), (CLAIM, "/backups/"), (NODE, "/var/backups/etcd/"):
            values = CONTROL_PLANE, place, ENCRYPTED, jobs(weekly=WEEKLY, own=OWN_JOB)
            releases = Release(*values), Release(*values, name="other"), Release(*values, namespace="other")
            pods = [pod for release in releases for pod in release.pods.values()]
            folders = {pod.inputs.get("folder") or pod.inputs["backups"] for pod in pods}
            self.assertEqual(len(folders), 9)
            mounts = {mount["name"]: mount["mountPath"] + "/" for mount in pods[0].container["volumeMounts"]}
            self.assertEqual(mounts.get("backups"), None if place is BUCKET else start)
            self.assertIn(start + "shop/etcd-weekly", folders)
            self.assertEqual([json.loads(pod.inputs["encrypt_for"]) for pod in pods], [[PUBLIC_KEY]] * 9)

    def test_only_jobs_with_backups_are_bound_to_the_node(self):
        pods = Release(CONTROL_PLANE, NODE, jobs(weekly=DEFRAGMENT)).pods
        affinity = pods["etcd-backup"].spec["affinity"]["nodeAffinity"]
        required = affinity["requiredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(required["nodeSelectorTerms"][0]["matchFields"][0]["values"], ["node-1"])
        self.assertNotIn("affinity", pods["etcd-weekly"].spec)

    def test_credentials_and_urls_are_references_to_secrets(self):
        pods = Release(APPLICATION, BUCKET, HEARD, jobs(weekly=DEFRAGMENT)).pods
        found = {name: tuple(variable["valueFrom"]["secretKeyRef"].values())
                 for name, variable in pods["etcd-backup"].env.items() if "valueFrom" in variable}
        self.assertEqual(found, {
            "ETCDCTL_PASSWORD": ("etcd", "password"), "ETCD_PLAYBOOK_INPUT_NOTIFY": ("urls", "webhook"),
            "ETCD_PLAYBOOK_INPUT_HEARTBEAT": ("urls", "heartbeat")})
        self.assertEqual(pods["etcd-backup"].container["envFrom"], [{"secretRef": {"name": "bucket"}}])
        self.assertNotIn("envFrom", pods["etcd-weekly"].container)
        self.assertNotIn("ETCD_PLAYBOOK_INPUT_HEARTBEAT", pods["etcd-weekly"].env)

    def test_the_pod_has_the_identity_of_its_service_account(self):
        release = Release(APPLICATION, IDENTITY)
        [account] = release.of_kind("ServiceAccount")
        self.assertEqual(account["metadata"]["annotations"], {"example.com/role": "backup"})
        self.assertEqual(release.pods["etcd-backup"].spec["serviceAccountName"], account["metadata"]["name"])

    def test_the_notes_warn_of_each_job_that_could_stop_in_silence(self):
        for values, warnings in ([], 2), ([HEARD], 1), ([ALERT], 0):
            notes = Release(CONTROL_PLANE, BUCKET, jobs(weekly=WEEKLY), *values).notes
            self.assertEqual(notes.count("nobody will hear of it"), warnings, notes)
            self.assertIn("kubectl -n shop create job --from=cronjob/etcd-weekly", notes)
            self.assertEqual(notes.count("kubectl -n shop describe pod"), 1)


class Refusals(unittest.TestCase):
    def refuses(self, reason, *values):
        with self.subTest(reason):
            done = helm("template", "etcd", CHART, values=values)
            self.assertNotEqual(done.returncode, 0, done.stdout)
            self.assertIn(reason, done.stdout)
            self.assertNotIn("t0ken", done.stdout)

    def test_backups_that_would_be_lost_or_scattered(self):
        self.refuses("lost with its pod", CONTROL_PLANE)
        self.refuses("more than one place", CONTROL_PLANE, BUCKET, NODE)
        self.refuses("backups.claim instead", APPLICATION, NODE)
        self.refuses("bucket", CONTROL_PLANE, {"backups": {"bucket": "backups"}})
        self.refuses("delete each other's files", CONTROL_PLANE, NODE, jobs(backup={"inputs": {"folder": "/a"}}))
        self.refuses("would scatter", CONTROL_PLANE, NODE, jobs(weekly=WEEKLY | {"inputs": {"backups": "/a"}}))
        self.refuses("bypass the checks", CONTROL_PLANE, NODE, jobs(backup={"args": ["--set=folder=/a"]}))
        for values in (own("${{ inputs.folder }}", "/tmp"), own("}}/${{", "}}/../${{"), own("  folder:", "  other:"),
                       calling("include: built-in:backup")):
            self.refuses("outside the job's folder", APPLICATION, CLAIM, values)

    def test_backups_that_would_not_be_encrypted(self):
        base = APPLICATION, CLAIM, ENCRYPTED
        call = '{include: "built-in:backup", with: {folder: "${{ inputs.folder }}"%s}}'
        self.refuses("release's encryption", *base, jobs(backup={"inputs": {"encrypt_for": []}}))
        self.refuses("would not be encrypted", *base, own("  encrypt_for:", "  other:"))
        copy = {"schedule": "@daily", "playbookText": (REPOSITORY / "playbooks/backup.yaml").read_text()}
        pods = Release(*base, jobs(copy=copy, **{"space-recovery": {"schedule": "@daily"}})).pods
        self.assertTrue(pods["etcd-copy"].inputs["encrypt_for"] and pods["etcd-space-recovery"].inputs["encrypt_for"])
        self.refuses("would ignore backups.encryptFor", *base, own('"${{ inputs.encrypt_for }}"', "[]"))
        self.refuses("would ignore backups.encryptFor", *base, calling(call % ""))
        self.assertIn("etcd-own", Release(*base, calling(call % ', encrypt_for: "${{ inputs.encrypt_for }}"')).pods)
        self.refuses("never the secret key", *base, {"backups": {"encryptFor": ["AGE-SECRET-KEY-t0ken"]}})

    def test_secrets_that_would_be_readable(self):
        base, url = (APPLICATION, CLAIM), "https://example.com/t0ken"
        self.refuses("set webhook.secret", *base, jobs(backup={"inputs": {"notify": url}}))
        self.refuses("set jobs.backup.heartbeat.secret", *base, jobs(backup={"inputs": {"heartbeat": url}}))
        self.refuses("readable in the CronJob", *base, {"env": {"AWS_SECRET_ACCESS_KEY": "t0ken"}})
        self.refuses("readable in a ConfigMap", *base, own("steps:\n", f"notify: {{url: '{url}'}}\nsteps:\n"))

    def test_jobs_that_could_not_work_or_be_heard(self):
        base, heartbeat = (CONTROL_PLANE, BUCKET), {"heartbeat": {"secret": "urls"}}
        self.refuses("name no cluster", BUCKET)
        self.refuses("names no image", *base, {"image": {"repository": ""}})
        self.refuses("No job is enabled", *base, jobs(backup=None))
        self.refuses("has no schedule", *base, ALERT, jobs(weekly={"playbook": "backup"}))
        self.refuses("one of application-users, backup", *base, jobs(weekly={"schedule": "@daily"}))
        self.refuses("you can set second_folder, keep, ", *base, jobs(backup={"inputs": {"kep": 3}}))
        self.refuses("only one file", *base, calling("include: common.yaml"))
        self.refuses("more than 52 characters", *base, jobs(**{"x" * 48: WEEKLY}))
        self.refuses("would hide the failure", *base, HEARD, jobs(weekly=WEEKLY | heartbeat))
        self.refuses("never call the URL", *base, jobs(own=OWN_JOB | heartbeat))
        self.refuses("jobs.backup.overdueAfter", *base, ALERT, jobs(backup={"schedule": "0 0 31 * *"}))

    def test_a_misspelt_value_at_each_level(self):
        defaults = yaml.safe_load((CHART / "values.yaml").read_text())
        sections = [name for name, value in defaults.items() if isinstance(value, dict) and value and name != "jobs"]
        wrong = {"mispelt": "a"}
        for values in (wrong, *({name: wrong} for name in sections), {"etcd": {"tls": wrong}},
                       {"etcd": {"password": wrong}}, jobs(backup=wrong), jobs(backup={"heartbeat": wrong})):
            self.refuses("mispelt", CONTROL_PLANE, BUCKET, values)


class Sources(unittest.TestCase):
    def test_the_chart_has_the_version_of_the_command(self):
        version = subprocess.check_output([REPOSITORY / "scripts/package/version.sh"], text=True).strip()
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual((chart["version"], chart["appVersion"]), (version, version))

    def test_the_chart_knows_the_inputs_of_the_built_in_playbooks(self):
        for name, listed in yaml.safe_load((CHART / "built-in-playbooks.yaml").read_text()).items():
            playbook = yaml.safe_load((REPOSITORY / f"playbooks/{name}.yaml").read_text())
            found = {key: True for key in ("encrypt_for", "notify", "heartbeat") if key in playbook.get("inputs", {})}
            for step in playbook["steps"]:
                if step.get("action") == "snapshot":
                    found.setdefault("folder", step["with"]["to"].split()[1].removeprefix("inputs."))
            found["others"] = [key for key in playbook["inputs"] if key not in found and key != found.get("folder")]
            self.assertEqual(listed, found, name)
