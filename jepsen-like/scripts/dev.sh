# The backend for the development cluster in the directory $nodes. lib.sh sources this file last, and it replaces every
# function that reaches a host. The members cut and delay their own links, so nothing here needs root or Linux.
#
# The scripts act on one broker group. The members of the other groups are listed as further hosts, which `isolate` cuts.

control() {
  node "$here/../../dist/cli/dev/fault-script.js" "$nodes" "$@" 2>"$work/.error" || die "$(cat "$work/.error")"
}

control describe "${DLEDGER_BROKER_GROUP:-broker-0}" >"$work/.cluster"
described() { sed -n "s/^$1 //p" "$work/.cluster"; }
described host >"$work/.hosts"
: >"$work/.faults"

# needs_kernel WHAT: ends with an error.
needs_kernel() {
  die "$1 needs the kernel of Linux hosts. On a development cluster, use isolate, split, one-way, bridge, ring or slow between members"
}

on() { needs_kernel 'counting packets'; }
client_hosts() { needs_kernel 'cutting off clients'; }
case ${0##*/} in black-hole | flaky | lossy | stall | trickle) needs_kernel 'this script' ;; esac

told() { described told; }

# The user's credentials and TLS settings may be meant for another cluster.
status() (
  unset DLEDGER_PROFILE DLEDGER_CONTEXT DLEDGER_ACCESS_KEY DLEDGER_SECRET_KEY DLEDGER_CA
  [ ! -e "$nodes/admin.yaml" ] || export DLEDGER_PROFILE="$nodes/admin.yaml"
  node "$cli" status --endpoints "$(endpoints)"
)

drop() { [ "$1" = "$2" ] || echo "$1 $2" >>"$work/.faults"; }

shape() {
  check_numbers "$3" "$4"
  [ "$1" = "$2" ] || echo "$1 $2 $3 $4" >>"$work/.faults"
}

apply() {
  check_heal_after
  control add "$heal_after" <"$work/.faults"
  echo "The development cluster in $nodes heals itself in $heal_after s, unless you run heal before." >&2
}
