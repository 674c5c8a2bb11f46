#!/usr/bin/env bash
# usage: build-examples.sh DIRECTORY
# Builds examples/testing into DIRECTORY, with a Java and a Python runtime, because the hosts have neither tools nor a network.
set -euo pipefail
built=$1
mkdir -p "$built"
cd "$(dirname "$0")/../../../examples/testing"

go test -C go -c -o "$built/orders.test"

[ -d "$built/python" ] || micromamba create --yes --quiet --prefix "$built/python" --channel conda-forge python=3.15 pip
"$built/python/bin/python" -m pip install --quiet --no-compile --requirement python/requirements.txt

[ -d "$built/jre" ] || jlink --add-modules java.se,jdk.unsupported,jdk.net,jdk.management,jdk.compiler,jdk.zipfs --output "$built/jre"
rm -rf "$built/java"
cp -r java "$built"
mvn --batch-mode --quiet --file "$built/java" test-compile dependency:copy-dependencies \
  dependency:copy -Dartifact=org.junit.platform:junit-platform-console-standalone:6.1.3
