#!/usr/bin/env bash
# Usage: run-stages.sh SEED [TARGET]
#
# Runs the stages of `make test`, and one more target such as `lint`. End-to-end tests mostly wait, so the stages that only compute run
# beside them, at a priority that gets nothing but the idle time. A failed stage does not stop the others.
set -u

seed=$1
extra=${2:-}
failed=$(mktemp)
output=$(mktemp)
trap 'rm -f "$failed" "$output"' EXIT
make=("$MAKE" --no-print-directory "SEED=$seed")

stages() {
    for name; do
        bash scripts/stage.sh "$name" "${make[@]}" "$name" || echo "$name" >>"$failed"
    done
}

echo "test: SEED=$seed"
bash scripts/stage.sh programs "${make[@]}" test-programs || exit
make+=(-k -o setup -o setup-test -o build -o test-programs)
(
    chrt --idle --pid 0 "$BASHPID"
    stages test-binaries test-doc test-simulator ${extra:+"$extra"}
) >"$output" 2>&1 &
stages test-limits test-e2e
wait
cat "$output"
stages test-crates
# The drills measure the downtime on a real disk, which a compiler's writes would slow.
stages test-drills

if [ -s "$failed" ]; then
    echo "test: to repeat the failed stages: make -k $(paste -sd ' ' "$failed") SEED=$seed" >&2
    exit 1
fi
