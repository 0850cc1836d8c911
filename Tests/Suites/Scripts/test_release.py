"""What `make package` checks before it compiles, and what a tag publishes."""

import platform
import shutil
import unittest

from checkout import REPOSITORY, Checkout


@unittest.skipUnless(platform.machine() in ("x86_64", "aarch64"), "no packages are built on this architecture")
class Host(Checkout):
    def test_only_debian_12_builds_packages(self):
        self.copy("scripts/package/check-host.sh")
        for system, suite, code in ("debian", "bookworm", 0), ("debian", "trixie", 1), ("ubuntu", "noble", 1):
            (self.root / "os-release").write_text(f'PRETTY_NAME="Its name"\nID={system}\nVERSION_CODENAME={suite}\n')
            output = self.shell("scripts/package/check-host.sh os-release", code)
            self.assertEqual("has Its name" in output and "docker build" in output, code == 1)

    def test_another_host_compiles_nothing(self):
        self.copy("Makefile")
        self.stand_in("scripts/package/check-host.sh", "exit 1")
        self.stand_in("scripts/setup/install-dependencies.sh")
        self.stand_in("bin/swift")
        self.shell("make -j4 image", code=2)
        self.assertEqual(self.calls(), ["check-host.sh"])


class Publishing(Checkout):
    def setUp(self):
        super().setUp()
        self.copy(
            "scripts/package/publish.sh", "scripts/package/version.sh", "Sources/Command/etcd-playbook/Version.swift")
        self.version = self.shell("scripts/package/version.sh").strip()
        for architecture, machine in ("amd64", "x86_64"), ("arm64", "aarch64"):
            (self.root / architecture).mkdir()
            for name in f"-V-linux-{machine}.tar.gz", f"_V_{architecture}.deb", "-V-image.tar":
                (self.root / architecture / ("etcd-playbook" + name.replace("V", self.version))).write_text(machine)
            (self.root / architecture / "Package.resolved").write_text(machine)
            self.shell(f"cd {architecture} && sha256sum * >SHA256SUMS")
        shutil.copytree(REPOSITORY / "packaging/chart", self.root / "packaging/chart")
        # Its package has only the line with the image.
        self.stand_in("bin/helm", '[ $1 = push ] || grep "^  repository:" "$2/values.yaml" >"$8/etcd-playbook-$4.tgz"')
        self.stand_in("bin/buildah")
        self.stand_in("bin/gh", 'mkdir assets; for word; do [ ! -f "$word" ] || cp "$word" assets; done')

    def publish(self, tag, code):
        return self.shell(f"scripts/package/publish.sh {tag} registry.example/Team/tool amd64 arm64", code)

    def test_the_files_have_stable_names_and_checksums(self):
        self.publish(self.version, code=0)
        assets = {file.name: file.read_text() for file in (self.root / "assets").glob("etcd-playbook*")}
        self.assertEqual(assets, {
            "etcd-playbook-linux-x86_64.tar.gz": "x86_64", "etcd-playbook-linux-aarch64.tar.gz": "aarch64",
            "etcd-playbook_amd64.deb": "x86_64", "etcd-playbook_arm64.deb": "aarch64",
            "etcd-playbook-image-amd64.tar": "x86_64", "etcd-playbook-image-arm64.tar": "aarch64",
            "etcd-playbook-Package-amd64.resolved": "x86_64", "etcd-playbook-Package-arm64.resolved": "aarch64",
            "etcd-playbook-chart.tgz": "  repository: registry.example/team/tool\n"})
        self.assertEqual(self.shell("cd assets && sha256sum --check SHA256SUMS").count(": OK"), 9)
        calls = self.calls()
        package, push = (call for call in calls if call.startswith("helm"))
        self.assertIn(f"--version {self.version} --app-version {self.version}", package)
        self.assertTrue(push.endswith("-chart.tgz oci://registry.example/team/charts"), push)
        pushed = [call.split()[-1] for call in calls if call.startswith("buildah manifest push")]
        self.assertEqual(pushed, [f"docker://registry.example/team/tool:{tag}" for tag in (self.version, "latest")])

    def test_a_wrong_tag_or_file_publishes_nothing(self):
        self.assertIn(f"has the version {self.version}", self.publish("99.0.0", code=1))
        self.shell("echo damage | tee -a arm64/*.tar.gz")
        self.assertIn("did NOT match", self.publish(self.version, code=1))
        self.assertEqual(self.calls(), [])

    def test_no_release_is_created_without_its_image(self):
        self.stand_in("bin/buildah", '[ "$2" != push ]')
        self.publish(self.version, code=1)
        self.assertFalse((self.root / "assets").exists())

    def test_no_release_is_created_without_its_chart(self):
        self.stand_in("bin/helm", '[ "$1" != push ] && touch "$8/etcd-playbook-$4.tgz"')
        self.publish(self.version, code=1)
        self.assertIn("helm push", self.calls()[-2])
        self.assertFalse((self.root / "assets").exists())
