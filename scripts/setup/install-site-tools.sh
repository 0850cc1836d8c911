#!/usr/bin/env bash
# Installs Zensical, the generator of the site, from PyPI into .tools/site. Does nothing if they are there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

folder=.tools/site
versions=(zensical==0.1.9 mdx-truly-sane-lists==1.3)

scripts/setup/install-dependencies.sh python3-venv
if [ "$(cat "$folder/versions" 2>/dev/null)" != "${versions[*]}" ]; then
    echo "Installing ${versions[*]} into $folder"
    python3 -m venv --clear "$folder"
    "$folder/bin/pip" install --quiet --disable-pip-version-check "${versions[@]}" </dev/null
    echo "${versions[*]}" >"$folder/versions"
fi
