#!/usr/bin/env bash
# Checks new Python files with ruff and mypy, new shell files with shellcheck, and the workflows with actionlint.
# Python files below Tests need no mypy. The files in lint-exempt.txt are older than these rules.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

PATH=$PWD/.tools/linters/bin:$PWD/.tools/actionlint/bin:$PATH
for linter in ruff mypy shellcheck; do
    command -v "$linter" >/dev/null || { echo "lint: $linter is missing; run make dependencies" >&2; exit 1; }
done

python=() typed=() shell=()
while IFS= read -r file; do
    [ -f "$file" ] || continue
    # Only a shebang tells the language: any other first line may mention a script.
    case "$file $(head -c 80 "$file" | tr -d '\0' | sed -n '1{/^#!/p}')" in
        *'.py '* | *' #!'*python*)
            python+=("$file")
            [[ $file == Tests/* ]] || typed+=("$file")
            ;;
        *'.sh '* | *' #!'*[/\ ]sh | *' #!'*bash) shell+=("$file") ;;
    esac
done < <(scripts/lint/list-files.sh | grep -vxFf scripts/lint/lint-exempt.txt)

if [ "${#python[@]}" -gt 0 ]; then ruff check --quiet --no-cache --line-length 120 --select E,F,W,B,I "${python[@]}"; fi
for file in "${typed[@]}"; do
    mypy --strict --follow-imports silent --cache-dir .build/lint/mypy --no-error-summary "$file"
done
if [ "${#shell[@]}" -gt 0 ]; then shellcheck "${shell[@]}"; fi
echo "lint: ${#python[@]} new Python files and ${#shell[@]} new shell files are clean"

if command -v actionlint >/dev/null; then
    actionlint .github/workflows/*.yaml
    # The example has a runner label of its own, and a key that is newer than actionlint.
    actionlint -ignore 'label "etcd" is unknown' -ignore 'unexpected key "queue"' examples/ci/github-actions.yaml
    echo "lint: the workflows are clean"
else
    echo "lint: the workflows were not checked, because actionlint is not installed"
fi
