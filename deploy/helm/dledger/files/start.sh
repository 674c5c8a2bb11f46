# usage: sh start.sh broker|namesrv FILE
# Kubernetes accepts any text in a ConfigMap, so a server whose FILE is invalid starts with its last valid one.
file=$2
valid=/var/lib/dledger/last-valid-$1.yaml
dledger "$1" -c "$file" --print-config >/dev/null
status=$?
if [ $status = 0 ]; then
  cat "$file" >"$valid.new" && sync "$valid.new" && mv "$valid.new" "$valid"
elif [ $status = 78 ] && [ -e "$valid" ]; then
  echo "$file is invalid; starting with $valid" >&2
  file=$valid
fi
exec dledger "$1" -c "$file"
