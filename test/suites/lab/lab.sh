#!/usr/bin/env bash
# usage: lab.sh run DIRECTORY CGROUP ROOT CHECKOUT HOST...
# The process behind lab.ts. It boots a host for each line `HOST ADDRESS STATE` on its input. When the input ends,
# so does the first process of the lab's PID namespace, and the kernel kills all others. The hosts' files are overlays
# on ROOT, which never changes. Outside its namespaces the lab has only DIRECTORY, CGROUP and self-clearing loop devices.
set -euo pipefail
mode=$1 directory=$2 cgroup=$3 base=$4 checkout=$5
shift 5
arguments=("$directory" "$cgroup" "$base" "$checkout")

DISK_SIZE=750M # About 200 MiB more than the reserve of a member.
# The hosts share the kernel, so they must not set its clock, load modules or reach its devices and logs.
DROPPED=-sys_time,-sys_module,-sys_rawio,-syslog,-wake_alarm,-audit_read,-audit_control

run() {
  trap clean_up EXIT
  mkdir "$cgroup"
  unshare --net --mount --pid --fork --kill-child --mount-proc "$0" serve "${arguments[@]}" "$@"
}

clean_up() {
  rm -rf --one-file-system "$directory"
  find "$cgroup" -depth -type d -delete
}

serve() {
  mount -t tmpfs none /run
  ip link add switch up type bridge
  for host in "$@"; do create "$host"; done
  echo ready
  while read -r host address state; do
    boot "$host" "$address" "$state" </dev/null >>"$directory/$host/console" 2>&1 &
  done
}

# create HOST: a file system, a data disk, and the user admin, who may ssh to every host and use sudo.
create() {
  local files=$directory/$1 tree=$directory/$1/tree
  mkdir "$files"/{upper,scratch,tree}
  mount -t overlay overlay -o "lowerdir=$base,upperdir=$files/upper,workdir=$files/scratch" "$tree"
  mkdir -p "$tree"/{var/lib/dledger,opt/share,opt/checkout}
  truncate -s $DISK_SIZE "$files/disk"
  mkfs.ext4 -q -m 0 "$files/disk"
  mount -o loop "$files/disk" "$tree/var/lib/dledger"

  cp "$files/hosts" "$tree/etc/hosts"
  echo "$1" >"$tree/etc/hostname"
  rm -f "$tree"/etc/{machine-id,resolv.conf}
  touch "$tree"/etc/{machine-id,resolv.conf}
  if [ ! -e "$directory/key" ]; then
    chroot "$tree" ssh-keygen -q -t ed25519 -N '' -f /tmp/key
    mv "$tree"/tmp/key "$directory"
  fi
  printf '%s\n' 'StrictHostKeyChecking accept-new' 'LogLevel ERROR' 'KexAlgorithms curve25519-sha256' \
    >"$tree/etc/ssh/ssh_config.d/lab.conf"
  echo 'admin ALL=(ALL) NOPASSWD: ALL' >"$tree/etc/sudoers.d/admin"
  chroot "$tree" useradd --create-home --no-log-init --shell /bin/bash --password '*' admin
  chroot "$tree" sh -ec 'cd ~admin; umask 077; mkdir .ssh; cat >.ssh/id_ed25519
    ssh-keygen -y -f .ssh/id_ed25519 >.ssh/authorized_keys; chown -R admin: .ssh' <"$directory/key"
  for unit in console-getty.service getty-static.service apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service; do
    ln -sf /dev/null "$tree/etc/systemd/system/$unit"
  done
  mount -o bind,ro "$directory/share" "$tree/opt/share"
  mount -o bind,ro "$checkout" "$tree/opt/checkout"
}

# boot HOST ADDRESS STATE: every boot has a new network namespace, so no route or rule survives it.
boot() {
  if [ -e "/run/netns/$1" ]; then
    ip link del "to-$1"
    ip netns del "$1"
  fi
  ip netns add "$1"
  ip link add "to-$1" type veth peer name eth0 address "$(printf '02:00:00:00:00:%02x' "${2##*.}")" netns "$1"
  ip link set "to-$1" master switch up
  ip -n "$1" link set lo up
  ip -n "$1" link set eth0 up
  [ "$3" = offline ] || ip -n "$1" address add "$2/24" dev eth0
  mkdir "$cgroup/$1"
  echo 0 >"$cgroup/$1/cgroup.procs"
  exec nsenter --net="/run/netns/$1" unshare --mount --pid --uts --ipc --cgroup --fork "$0" start "${arguments[@]}" "$1" "$3"
}

# start HOST STATE: the first process of the host. A read-only /sys and /proc/sys keep systemd from configuring the kernel.
start() {
  cd "$directory/$1/tree"
  [ "$2" != unmounted ] || umount var/lib/dledger
  mount -t proc proc proc
  mount -o bind,ro proc/sys proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs dev
  cp -a /dev/{null,zero,full,random,urandom,tty} dev
  mkdir dev/{pts,shm}
  mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
  ln -s pts/ptmx dev/ptmx
  hostname "$1"
  pivot_root . mnt
  exec /usr/bin/env -i container=lab PATH=/usr/sbin:/usr/bin /bin/sh -ec \
    "umount --lazy /mnt; mount --make-rshared /; exec setpriv --bounding-set $DROPPED /lib/systemd/systemd"
}

"$mode" "$@"
