# What the fault scripts share. Read by them, not run.
#
# The hosts stand in a file, one a line: ADDRESS:PORT COMMAND for a member, with the port for its clients, and
# ADDRESS COMMAND for a host of clients, which is optional. ADDRESS is an IPv4 address, COMMAND runs what follows it as
# root on that host.
#   10.0.0.1:8081 ssh root@10.0.0.1
#   198.18.0.2:8081 ip netns exec my-namespace
#   10.0.0.9 ssh root@10.0.0.9
#
# Which member is where, and who leads, is asked with `dledger-cli status --json`: ids change when a member is
# replaced. Who is named by the address is found without asking.
#
# How packets are dropped: a routing rule on the host where they arrive, `ip rule add from SENDER blackhole`. It
# needs iproute2 and root, no packet filter and no kernel module; it is silent (no reset, no ICMP), holds for
# open connections too, and is one-way by nature. Since the rule that finds local addresses comes first in a
# Linux host, it is moved behind ours while there are any; `heal` puts it back.
#
# Faults stack: each script adds to those in force, and `heal` removes them all.

set -eu

here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
nodes_file=${DLEDGER_NODES:-nodes}
cli=${DLEDGER_CLI:-$here/../../bin/dledger-cli.cjs}
DROP=77  # The preference of our rules,
LOCAL=78 # and where the rule for local addresses waits meanwhile.

# A function for the hosts: `ensure COMMAND...` adds a rule, and accepts that it exists already.
ENSURE='ensure() { said=$(LC_ALL=C "$@" 2>&1) || case $said in *"File exists"*) ;; *) echo "$said" >&2; return 1 ;; esac; }'

usage() {
  [ "${1:-0}" -eq 0 ] || exec >&2
  sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0"
  exit "${1:-0}"
}

die() {
  echo "$(basename "$0"): $*" >&2
  exit 64
}

case "${1:-}" in -h | --help | help) usage ;; esac
[ -r "$nodes_file" ] || die "the file '$nodes_file' cannot be read: name the members in it, or set DLEDGER_NODES"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

lines() { grep -v -e '^[[:space:]]*#' -e '^[[:space:]]*$' "$nodes_file"; }
all_hosts() { lines | awk '{ sub(/:.*/, "", $1); print $1 }'; }
member_hosts() { lines | awk 'sub(/:.*/, "", $1) { print $1 }'; }
client_hosts() { lines | awk '$1 !~ /:/ { print $1 }'; }
endpoints() { lines | awk '$1 ~ /:/ { print $1 }' | paste -sd, -; }
command_of() { lines | awk -v host="$1" '{ at = $1; sub(/:.*/, "", at) } at == host { $1 = ""; sub(/^ +/, ""); print }'; }

strange=$(lines | awk '$1 !~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+(:[0-9]+)?$/ { print $1; exit }')
[ -z "$strange" ] || die "'$strange' in $nodes_file is not an IPv4 address with the port of a member, or without one"

# on HOST: runs the script on standard input there, as root. Never here for want of a command.
on() {
  command=$(command_of "$1")
  [ -n "$command" ] || die "$nodes_file does not say how to run a command on $1"
  eval "$command sh -s"
}

# status WORD...: `dledger-cli status` with these options, asked from a client's host if there is one.
status() {
  from=$(client_hosts | head -n 1)
  if [ -n "$from" ]; then
    echo "exec node '$cli' status $* --endpoints '$(endpoints)'" | on "$from"
  else
    node "$cli" status "$@" --endpoints "$(endpoints)"
  fi
}

# A line `ID HOST` for each member that the group names, and `leader HOST`. A group may name its members by words.
told() {
  [ -e "$work/.told" ] || { status --json || true; } | node -e '
    const { lookup } = require("dns").promises
    const { groups } = JSON.parse(require("fs").readFileSync(0, "utf8"))
    for (const { leaderId, members } of groups) for (const { id, endpoint } of members) {
      if (id === 0) continue // Nobody answered.
      const host = lookup(endpoint.replace(/:\d+$/, ""), 4).then(({ address }) => address, () => endpoint)
      host.then((at) => console.log(id === leaderId ? `${id} ${at}\nleader ${at}` : `${id} ${at}`))
    }' >"$work/.told"
  cat "$work/.told"
}

# known HOST: ends with an error when the file does not name it.
known() { all_hosts | grep -qxF -e "$1" || die "there is no $1 in $nodes_file"; }

# hosts_of WORD...: the hosts that words mean: `leader`, `followers`, `members`, `clients`, ids of members, or addresses.
hosts_of() {
  for word in "$@"; do
    case $word in
      members) member_hosts ;;
      clients) client_hosts ;;
      followers)
        leader=$(hosts_of leader)
        member_hosts | grep -vxF "$leader"
        ;;
      *.*)
        known "$word"
        echo "$word"
        ;;
      *)
        host=$(told | awk -v word="$word" '$1 == word { print $2 }')
        [ -n "$host" ] || [ "$word" != leader ] || die 'nobody leads at the moment'
        [ -n "$host" ] || die "nobody tells of a member '$word'"
        known "$host"
        echo "$host"
        ;;
    esac
  done
}

# drop FROM TO: what FROM sends no longer arrives at TO. Takes effect with `apply`.
drop() {
  rule="ensure ip rule add pref $DROP from $1 blackhole"
  [ "$1" = "$2" ] || grep -qx "$rule" "$work/$2" 2>/dev/null || echo "$rule" >>"$work/$2"
}

# sever ONE OTHER: the same both ways.
sever() {
  drop "$1" "$2"
  drop "$2" "$1"
}

# The shapes in force, a line `FROM TO DELAY_MS JITTER_MS LOSS_PERCENT` for each pair. The last one of a pair holds.
shapes() {
  [ ! -e "$nodes_file.shapes" ] || awk '{ last[$1 " " $2] = $0 } END { for (pair in last) print last[pair] }' "$nodes_file.shapes" | sort
}

# shape FROM TO DELAY_MS JITTER_MS LOSS_PERCENT: makes the way from FROM to TO slow or flaky, with `apply`.
# A value of `-` keeps what is in force, so that `slow` and `flaky` combine.
# With netem it is the whole interface towards TO: everything that FROM sends there suffers alike. Where the kernel
# has no netem, and the hosts have the tunnel vx0 to a switch of our own (cluster/user-switch.ts), only this way.
shape() {
  [ "$1" != "$2" ] || return 0
  set -- $(shapes | awk -v new="$*" '
    BEGIN { split(new, value, " ") }
    $1 == value[1] && $2 == value[2] { split($0, old, " ") }
    END { for (i = 1; i <= 5; i++) print (value[i] != "-" ? value[i] : old[i] + 0) }')
  cat >>"$work/$1" <<END
if ip link show vx0 >/dev/null 2>&1; then ip route replace $2/32 dev vx0 src $1
else
  dev=\$(ip -o route get $2 | sed 's/.* dev \([^ ]*\) .*/\1/')
  tc qdisc replace dev "\$dev" root netem delay ${3}ms ${4}ms loss $5%
fi
END
  echo "$*" >>"$nodes_file.shapes"
}

# Runs on each host what `drop` gathered for it, on all hosts at the same time.
apply() {
  for file in "$work"/*; do
    [ -e "$file" ] || continue
    {
      echo 'set -e'
      if grep -q "^ensure ip rule" "$file"; then
        echo "$ENSURE"
        echo "if [ -z \"\$(ip rule show pref $LOCAL)\" ]; then"
        echo "  ip rule add pref $LOCAL lookup local; ip rule del pref 0; fi"
      fi
      cat "$file"
    } | on "$(basename "$file")" &
    pids="${pids:-} $!"
  done
  for pid in ${pids:-}; do wait "$pid" || die 'a host did not take its rules: run heal'; done
}
