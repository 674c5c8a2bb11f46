#!/usr/bin/env bash
# usage: hosts.sh run DIRECTORY ROOTS TOOLS CHECKOUT | hosts.sh enter DIRECTORY HOST SCRIPT
# The process behind hosts.ts. `run` boots a host for each line `HOST ADDRESS` on its input, on a network without a way out.
# When the input ends, so does the first process of its PID namespace, and the kernel kills all others. Outside their
# namespaces the hosts have only DIRECTORY, and cgroups below those of the caller, whose limits therefore still apply.
set -euo pipefail
mode=$1 directory=$2
shift 2

# The hosts share the kernel, so they must not set its clock, load modules or reach its devices and logs.
DROPPED=-sys_time,-sys_module,-sys_rawio,-sys_boot,-syslog

run() {
  export roots=$1 tools=$2 checkout=$3
  trap clean_up EXIT
  while IFS=: read -r _ controllers path; do
    name=${controllers#name=}
    echo "/sys/fs/cgroup/${name:-unified}${path%/}/${directory##*/} $controllers"
  done </proc/self/cgroup >"$directory/cgroups"
  create_cgroup .
  unshare --net --mount --pid --fork --kill-child "$0" serve "$directory"
}

clean_up() {
  while read -r cgroup _; do
    # A cgroup stays busy for a moment after its last process has ended.
    for _ in {1..60}; do
      [ -e "$cgroup" ] || break
      find "$cgroup" -depth -type d -delete || sleep 0.5
    done
  done <"$directory/cgroups"
  rm -rf --one-file-system "$directory"
}

create_cgroup() {
  while read -r cgroup controllers; do
    mkdir -p "$cgroup/$1"
    case $controllers in
      cpuset) for file in cpuset.{cpus,mems}; do cat "$cgroup/$1/../$file" >"$cgroup/$1/$file"; done ;;
      # The weight of three members and a client. By default, a whole cgroup weighs as much as one process.
      cpu | cpu,*) echo 4096 >"$cgroup/$1/cpu.shares" ;;
    esac
  done <"$directory/cgroups"
}

join_cgroup() {
  while read -r cgroup _; do echo 0 >"$cgroup/$1/cgroup.procs"; done <"$directory/cgroups"
}

serve() {
  mount -t tmpfs none /run
  ip link add switch up type bridge
  while read -r host address; do boot "$host" "$address" </dev/null & done
}

# boot HOST ADDRESS: every boot has a new network namespace, so no route, rule or connection survives it.
boot() {
  local network=$1-$BASHPID
  ip netns add "$network"
  ip link add "to-$1" up master switch type veth peer name eth0 address "$(printf '02:00:00:00:00:%02x' "${2##*.}")" netns "$network"
  printf '%s\n' 'link set lo up' 'link set eth0 up' "address add $2/24 dev eth0" | ip -n "$network" -batch -
  create_cgroup "$1"
  join_cgroup "$1"
  exec nsenter --net="/run/netns/$network" unshare --mount --pid --uts --ipc --cgroup --fork "$0" start "$directory" "$@"
}

# start HOST ADDRESS: the first process of the host.
start() {
  local files=$directory/$1
  # This is still the caller's /proc, so the caller can use the pid.
  read -r pid _ </proc/self/stat
  mkdir -p "$files"/{upper,scratch,tree,var-lib,var-log}
  mount -t overlay overlay -o "lowerdir=$roots/host,upperdir=$files/upper,workdir=$files/scratch" "$files/tree"
  cd "$files/tree"
  hostname "$1"
  echo "127.0.0.1 localhost $1" >etc/hosts
  # Docker would replace a missing or loopback name server with public ones.
  echo "nameserver $2" >etc/resolv.conf
  mkdir -p opt/{base,tools,checkout} share
  mount -o bind,ro "$roots/base" opt/base
  mount -o bind,ro "$tools" opt/tools
  mount -o bind,ro "$checkout" opt/checkout
  mount --bind "$directory/share" share
  # The layers of containers cannot lie on an overlay.
  mount --bind "$files/var-lib" var/lib
  mount --bind "$files/var-log" var/log
  mount_kernel_files
  exec 3>"$files/pid"
  pivot_root . mnt
  exec /usr/bin/env -i PATH=/usr/sbin:/usr/bin /bin/sh -ec \
    "umount --lazy /mnt; mount --make-rshared /; echo $pid >&3; exec setpriv --bounding-set $DROPPED tini sleep infinity"
}

# Of the kernel's settings, a host can change only those of its own network and cgroups.
mount_kernel_files() {
  mount -t tmpfs none run
  mount -t proc proc proc
  mount --bind proc/sys proc/sys
  mount --bind proc/sys/net proc/sys/net
  mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t tmpfs none sys/fs/cgroup
  while read -r _ controllers; do
    case $controllers in
      '') mount --mkdir -t cgroup2 cgroup2 sys/fs/cgroup/unified ;;
      name=*) mount --mkdir -t cgroup -o "none,$controllers" cgroup "sys/fs/cgroup/${controllers#name=}" ;;
      *) mount --mkdir -t cgroup -o "$controllers" cgroup "sys/fs/cgroup/$controllers" ;;
    esac
  done <"$directory/cgroups"
  mount -t tmpfs -o mode=755 none dev
  cp -a /dev/{null,zero,full,random,urandom,tty} dev
  mkdir dev/shm
  mount --mkdir -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
  ln -s pts/ptmx /proc/self/fd dev
  ln -s null dev/kmsg
}

enter() {
  read -r pid <"$directory/$1/pid"
  join_cgroup "$1"
  exec nsenter --target "$pid" --mount --net --pid --uts --ipc --cgroup setpriv --bounding-set $DROPPED \
    env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/opt/tools/bin KUBECONFIG=/share/kubeconfig NO_COLOR=1 \
    bash -eo pipefail -c "cd; $2"
}

"$mode" "$@"
