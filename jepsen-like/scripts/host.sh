# The functions that run on a host, as root. lib.sh sends this text in $FUNCTIONS, so nothing is installed there.
#
# Packets are dropped where they arrive, by a routing rule: `ip rule add from SENDER blackhole`. That needs no packet
# filter, is silent (no reset, no ICMP), affects open connections, and is one-way. The rule that finds local addresses
# normally comes first, so it is moved behind ours until the host is healed.
#
# The time to heal is kept in a rule too, as the mark of one without effect. All state thus belongs to the network
# namespace, and a reboot clears it together with the faults.

PATH=$PATH:/usr/sbin:/sbin
DROP=77  # The preference of the rules that drop packets,
LOCAL=78 # of the moved rule for local addresses,
TIMER=79 # and of the rule that holds the uptime at which to heal.

fail() {
  echo "$(uname -n): $*" >&2
  exit 1
}

# Serializes all changes to this network namespace, until the shell exits or closes descriptor 9.
lock() {
  exec 9</proc/self/ns/net
  flock 9
}

# ensure COMMAND...: adds a rule, and accepts that it exists already.
ensure() {
  said=$(LC_ALL=C "$@" 2>&1) || case $said in *'File exists'*) ;; *) fail "$*: $said" ;; esac
}

uptime_seconds() {
  read -r uptime _ </proc/uptime
  echo "${uptime%.*}"
}

# Prints nothing if the timer is not set.
seconds_left() {
  mark=$(ip rule show pref $TIMER | sed -n '$s/.* fwmark \(0x[0-9a-f]*\) nop.*/\1/p')
  [ -z "$mark" ] || echo $((mark - $(uptime_seconds)))
}

# The timer process. It ends when the host is healed, by itself or by anybody else.
timer() {
  while sleep 1; do
    lock
    left=$(seconds_left)
    [ -n "$left" ] || exit 0
    [ "$left" -gt 0 ] || (heal)
    exec 9<&-
  done
}

# set_timer SECONDS: precedes every fault. The timer gets its own session, and under systemd its own scope, because
# logind may kill every process of an ssh session when its connection is lost.
set_timer() {
  export FUNCTIONS
  set -- "$1" 'eval "$FUNCTIONS"; timer'
  {
    { [ -d /run/systemd/system ] && systemd-run --scope --description='dledger fault timer' setsid -f sh -c "$2"; } ||
      setsid -f sh -c "$2"
  } </dev/null >/dev/null 2>&1 9<&- || fail 'the timer cannot be started: it needs setsid of util-linux'
  ensure ip rule add pref $TIMER fwmark $(($(uptime_seconds) + $1)) nop
  while [ "$(ip rule show pref $TIMER | grep -c ' nop')" -gt 1 ]; do ip rule del pref $TIMER nop; done
}

# addresses HOST: its addresses as this host resolves them.
addresses() {
  case $1 in
    *:*) echo "$1" ;;
    *[!0-9.]*) getent ahosts "$1" | awk '$1 !~ /^127\./ && $1 != "::1" && !seen[$1]++ { print $1 }' | grep . ||
      fail "$1 does not resolve to the address of another host" ;;
    *) echo "$1" ;;
  esac
}

is_moved() { ip "$1" rule show pref $LOCAL 2>/dev/null | grep -q 'lookup local'; }

# move_local_rule FAMILY: refuses to move it behind other rules, which would then divert traffic that is not ours.
move_local_rule() {
  if is_moved "$1"; then return; fi
  ip "$1" rule show | awk -v last=$LOCAL '
    $1 + 0 <= last { count++; isLocal = /^0:.*from all lookup local/ }
    END { exit !(count == 1 && isLocal) }' ||
    fail "this host has routing rules of its own with a preference up to $LOCAL: see \"ip $1 rule\""
  ip "$1" rule add pref $LOCAL lookup local
  ip "$1" rule del pref 0 lookup local
}

# drop SENDER [sport|dport PORT]: drops what arrives from SENDER, or only its TCP packets with this port.
drop() {
  senders=$(addresses "$1")
  shift
  for sender in $senders; do
    case $sender in *:*) family=-6 ;; *) family=-4 ;; esac
    move_local_rule $family
    ensure ip $family rule add pref $DROP from "$sender" ${1:+ipproto 6} "$@" blackhole
  done
}

# shape OWN_ADDRESS RECEIVER DELAY_MS JITTER_MS LOSS_PERCENT: netem affects the whole interface towards RECEIVER. The
# hosts of the chaos tests instead have the tunnel vx0 to a user-space switch (cluster/user-switch.ts).
shape() {
  receivers=$(addresses "$2")
  for receiver in $receivers; do
    if ip link show vx0 >/dev/null 2>&1; then
      ip route replace "$receiver/32" dev vx0 src "$1"
    else
      device=$(ip -o route get "$receiver" | sed 's/.* dev \([^ ]*\) .*/\1/')
      tc qdisc replace dev "$device" root handle $DROP: netem delay "$3ms" "$4ms" loss "$5%"
    fi
  done
}

# The timer is cleared last, so it tries again after a failure.
heal() {
  [ "$(id -u)" = 0 ] || fail 'the command for this host does not give a root shell'
  for family in -4 -6; do
    while ip $family rule del pref $DROP blackhole 2>/dev/null; do :; done
    if is_moved $family; then
      ensure ip $family rule add pref 0 lookup local
      ip $family rule del pref $LOCAL lookup local || exit
    fi
  done
  if ip link show vx0 >/dev/null 2>&1; then ip -4 route flush dev vx0; fi
  for device in $(tc qdisc show 2>/dev/null | sed -n "s/^qdisc netem $DROP: dev \([^ ]*\) root.*/\1/p"); do
    tc qdisc del dev "$device" root || exit
  done
  while ip rule del pref $TIMER nop 2>/dev/null; do :; done
}

# A line `drop ADDRESS` for each rule, and `timer SECONDS` if the timer is set.
report() {
  rules=$(ip -4 rule show pref $DROP && { ip -6 rule show pref $DROP 2>/dev/null || true; })
  echo "$rules" | sed -n 's/.*from \([^ ]*\) .*blackhole.*/drop \1/p'
  seconds_left | sed 's/^/timer /'
}
