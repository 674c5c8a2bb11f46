#!/usr/bin/env bash
# usage: produce.sh TOPIC_URL STOP_FILE
# Sends every message twice, as if its first answer had been lost, and prints its key once it is confirmed.
set -euo pipefail
for ((n = 0; ; n++)); do
  [ ! -e "$2" ] || exit 0
  for _ in 1 2; do
    curl --silent --fail --noproxy '*' --retry 60 --retry-delay 1 --retry-all-errors \
      --header "Idempotency-Key: curl-$n" --data-binary "curl-$n" "$1/messages" >/dev/null
  done
  echo "curl-$n"
done
