# The functions that run on a host, as root. lib.sh sends this text in $FUNCTIONS, so nothing is installed there.
#
# Packets are dropped where they arrive, by a routing rule: `ip rule add from SENDER blackhole`. That needs no packet
# filter, is silent (no reset, no ICMP), affects open connections, and is one-way. The rule that finds local addresses
# normally comes first, so it is moved behind ours until the host is healed.
#
# A routing rule cannot select packets by size, chance or rate, so half-working links use a table of nftables.
#
# The time to heal is kept in a rule too, as the mark of one without effect. All state thus belongs to the network
# namespace, and a reboot clears it together with the faults.

PATH=$PATH:/usr/sbin:/sbin
DROP=77  # The preference of the rules that drop packets,
LOCAL=78 # of the moved rule for local addresses,
TIMER=79 # and of the rule that holds the uptime at which to heal.
TABLE='inet dledger_faults'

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

need_nft() { nft list tables >/dev/null 2>&1 || fail 'half-working links need nftables: install the package with the program nft'; }
has_table() { nft list table $TABLE >/dev/null 2>&1; }
family_of() { case $1 in *:*) echo ip6 ;; *) echo ip ;; esac; }

# Runs the nft commands on standard input as one transaction.
filter() {
  need_nft
  nft -f - <<END
add table $TABLE
add chain $TABLE input { type filter hook input priority -$DROP; }
add chain $TABLE output { type filter hook output priority -$DROP; }
$(cat)
END
}

# impairment KIND VALUE WHERE HOOK MATCH...: the nft commands for one direction of a link. The matches share a chain,
# and so one rate. A repeat replaces the value.
impairment() {
  case $1 in
    size) excess="meta length > $2" words="packets above $2 bytes" ;;
    loss) excess="numgen random mod 100 < $2" words="$2 % of the packets" ;;
    rate) excess="limit rate over $(($2 * 125)) bytes/second" words="what exceeds $2 kbit/s" ;;
  esac
  chain=$1_$(echo "$3 $5" | cksum | cut -d' ' -f1)
  hook=$4
  echo "add chain $TABLE $chain"
  echo "flush chain $TABLE $chain"
  echo "add rule $TABLE $chain $excess counter drop comment \"$words $3\""
  shift 4
  nft list chain $TABLE "$chain" >/dev/null 2>&1 || for match in "$@"; do
    [ -z "$match" ] || echo "add rule $TABLE $hook $match jump $chain"
  done
}

# impair_member KIND VALUE SENDER ITS_PORTS OWN_PORTS: affects the same packets as `drop`.
impair_member() {
  senders=$(addresses "$3")
  for sender in $senders; do
    from="$(family_of "$sender") saddr $sender"
    case $4/$5 in
      -/-) first=$from second= ;;
      -/*) first="$from tcp dport { $5 }" second= ;;
      */-) first="$from tcp sport { $4 }" second= ;;
      *) first="$from tcp sport { $4 }" second="$from tcp dport { $5 }" ;;
    esac
    impairment "$1" "$2" "from $sender" input "$first" "$second" | filter
  done
}

# impair_clients KIND VALUE PORT: the hosts of clients are unknown, so the member's host drops in both directions.
impair_clients() {
  {
    impairment "$1" "$2" "from the clients of port $3" input "tcp dport $3"
    impairment "$1" "$2" "to the clients of port $3" output "tcp sport $3"
  } | filter
}

# busiest FILTER acked|received: a line `ADDRESS ITS_PORT OWN_PORT` for each remote address that the filter of ss matches,
# with the connection whose byte counter grows most in half a second.
busiest() {
  { ss -tniH state established "$1" && sleep 0.5 && echo again && ss -tniH state established "$1"; } | awk -v counter="^bytes_$2:" '
    function port_of(item) { sub(/.*:/, "", item); return item }
    $1 == "again" { again = 1; next }
    /^[0-9]/ {
      address = $4
      sub(/:[0-9]+$/, "", address); gsub(/\[|\]|%.*/, "", address); sub(/^::ffff:/, "", address)
      key = address " " port_of($4) " " port_of($3)
      next
    }
    {
      for (at = 1; at <= NF; at++) if ($at ~ counter) grown[key] += (again ? 1 : -1) * port_of($at)
      if (again && (!(address in best) || grown[key] > grown[best[address]])) best[address] = key
    }
    END { for (address in best) print best[address] }'
}

# stall FILTER acked|received: drops every packet of the connections that `busiest` selects.
stall() {
  connections=$(busiest "$1" "$2")
  [ -n "$connections" ] || fail 'there is no connection to stall'
  echo "$connections" | while read -r address its own; do
    family=$(family_of "$address")
    echo "add rule $TABLE input $family saddr $address tcp sport $its tcp dport $own counter drop comment \"one connection from $address port $its\""
    echo "add rule $TABLE output $family daddr $address tcp dport $its tcp sport $own counter drop comment \"one connection to $address port $its\""
  done | filter
}

stall_clients() { stall "sport = :$1" received; }

# stall_members [HOST ITS_PORTS OWN_PORTS]...
stall_members() {
  [ $# -gt 0 ] || fail 'there is no other member'
  links=
  while [ $# -gt 0 ]; do
    ports=$(echo "$2" | sed 's/-//; s/,*\([0-9][0-9]*\)/ or dport = :\1/g')$(echo "$3" | sed 's/-//; s/,*\([0-9][0-9]*\)/ or sport = :\1/g')
    others=$(addresses "$1")
    for other in $others; do
      case $other in *:*) other="[$other]" ;; esac
      links="$links or ( dst $other ${ports:+and ( ${ports# or } ) })"
    done
    shift 3
  done
  stall "${links# or }" acked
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
  if has_table; then nft delete table $TABLE || exit; fi
  while ip rule del pref $TIMER nop 2>/dev/null; do :; done
}

# A line `drop ADDRESS` for each routing rule, `filter DROPPED_PACKETS WORDS` for each of nftables, and `timer SECONDS` if the timer is set.
report() {
  rules=$(ip -4 rule show pref $DROP && { ip -6 rule show pref $DROP 2>/dev/null || true; })
  echo "$rules" | sed -n 's/.*from \([^ ]*\) .*blackhole.*/drop \1/p'
  nft list table $TABLE 2>/dev/null | sed -n 's/.*counter packets \([0-9]*\) .* comment "\(.*\)"$/filter \1 \2/p'
  seconds_left | sed 's/^/timer /'
}
