#!/usr/bin/env bash
# Usage: run-stages.sh SEED [TARGET]
#
# Runs the stages of `make test`, and one more target such as `lint`. End-to-end tests mostly wait, so the stages that only compute run
# beside them, at a priority that gets nothing but the idle time. A failed stage does not stop the others.
set -u

seed=$1
idle_stages=(test-binaries test-doc test-simulator ${2:+"$2"})
idle_log=$CARGO_TARGET_DIR/beside.log
make=("$MAKE" --no-print-directory "SEED=$seed")
# Failures stay in variables and exit codes, because a full disk would lose a file of them.
failed=()

stages() {
    for name; do
        bash scripts/stage.sh "$name" "${make[@]}" "$name" || failed+=("$name")
    done
}

echo "test: SEED=$seed"
bash scripts/stage.sh programs "${make[@]}" test-programs || exit
make+=(-k -o setup -o setup-test -o build -o test-programs)

# These stages get a process group of their own, so that they can be ended together.
set -m
(
    chrt --idle --pid 0 "$BASHPID"
    stages "${idle_stages[@]}"
    [ ${#failed[@]} = 0 ]
) </dev/null >"$idle_log" 2>&1 &
idle=$!
set +m
trap 'kill -- -"$idle" 2>/dev/null; exit 130' INT QUIT TERM HUP

stages test-limits test-e2e
wait "$idle" || failed+=("${idle_stages[@]}")
trap 'exit 130' INT QUIT TERM HUP
cat "$idle_log"
stages test-crates
# The drills measure the downtime on a real disk, which a compiler's writes would slow.
stages test-drills

if [ ${#failed[@]} != 0 ]; then
    echo "test: to repeat the failed stages, and those that shared their time: make -k ${failed[*]} SEED=$seed${2:+ BESIDE=$2}" >&2
    exit 1
fi
