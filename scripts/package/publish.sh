#!/usr/bin/env bash
# Publishes a release: one image for both architectures, the Helm chart, and then a GitHub release with all files. The
# names of these files have no version, so that releases/latest/download/NAME stays valid. buildah, helm and gh must be
# logged in.
#
#   scripts/package/publish.sh TAG IMAGE AMD64-DIRECTORY ARM64-DIRECTORY
#
# IMAGE is a repository without a tag. The chart goes to charts/etcd-playbook beside it. Each directory has the files of
# `make image`.
set -euo pipefail
[ "$#" = 4 ] || { echo "Write: $0 TAG IMAGE AMD64-DIRECTORY ARM64-DIRECTORY" >&2 && exit 2; }

root=$(dirname "${BASH_SOURCE[0]}")/../..
version=$("$root/scripts/package/version.sh" "$1")
# Registries accept only lower case, and the name of a GitHub account can have capitals.
image=${2,,}
charts=oci://${image%/*}/charts
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# collect DIRECTORY DEBIAN-ARCHITECTURE MACHINE
collect() {
    (cd "$1" && sha256sum --check --strict --quiet SHA256SUMS)
    cp "$1/etcd-playbook-$version-linux-$3.tar.gz" "$work/etcd-playbook-linux-$3.tar.gz"
    cp "$1/etcd-playbook_${version}_$2.deb" "$work/etcd-playbook_$2.deb"
    cp "$1/etcd-playbook-$version-image.tar" "$work/etcd-playbook-image-$2.tar"
    cp "$1/Package.resolved" "$work/etcd-playbook-Package-$2.resolved"
}

# The published chart names the published image.
package_chart() {
    cp -r "$root/packaging/chart" "$work/chart"
    sed -i "s|^  repository: \"\"$|  repository: $image|" "$work/chart/values.yaml"
    helm package "$work/chart" --version "$version" --app-version "$version" --destination "$work"
    mv "$work/etcd-playbook-$version.tgz" "$work/etcd-playbook-chart.tgz"
    rm -r "$work/chart"
}

collect "$3" amd64 x86_64
collect "$4" arm64 aarch64
package_chart
(cd "$work" && sha256sum etcd-playbook* >SHA256SUMS)

# The image and the chart come first: pushing them again does no harm, but a release can be created only once.
list=etcd-playbook-$version-$$
buildah manifest create "$list"
trap 'rm -rf "$work"; buildah manifest rm "$list" >/dev/null' EXIT
for archive in "$work"/etcd-playbook-image-*.tar; do buildah manifest add "$list" "oci-archive:$archive"; done
for tag in "$version" latest; do buildah manifest push --all "$list" "docker://$image:$tag"; done
helm push "$work/etcd-playbook-chart.tgz" "$charts"

notes="The container image is \`$image:$version\`, and the Helm chart is \`$charts/etcd-playbook\`. Each archive has the \
manual: docs/tutorial/installing.md says how to install, and docs/reference/compatibility.md has the upgrade notes."
gh release create "$version" --verify-tag --title "etcd-playbook $version" --notes "$notes" "$work"/*
