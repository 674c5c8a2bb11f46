#!/usr/bin/env bash
# usage: isolate.sh COMMAND...
# Runs COMMAND in new network, mount and PID namespaces, with only loopback and with its temporary files in memory.
# The kernel ends the emulator and frees the disk images with the namespaces, even if COMMAND is killed.
set -euo pipefail

export TMPDIR=${DLEDGER_GUEST_TOOLS:?run this through .ci/with-tools guest}/scratch
exec unshare --net --mount --pid --fork --kill-child --mount-proc bash -ec '
  mkdir -p "$TMPDIR"
  mount -t tmpfs -o size=3g scratch "$TMPDIR"
  busybox ip link set lo up
  "$@"
  exit' -- "$@"
