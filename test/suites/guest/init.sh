#!/bin/busybox sh
# The guest's PID 1. It runs each line from the console as a command, and reports the exit status (guest.ts).
set -e
/bin/busybox mount -t proc proc /proc
/bin/busybox --install -s /bin
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
modprobe -a virtio_pci virtio_blk virtio_net virtio_console xfs dm-crypt ecb xts aesni-intel
mount -t ext4 -o ro /dev/vda /opt
ip link set lo up
ip link set eth0 up
# QEMU's user network forwards ports to this address.
ip address add 10.0.2.15/24 dev eth0
# The guest has no udev, so libdevmapper creates the nodes in /dev/mapper.
export DM_DISABLE_UDEV=1
uname -a

set +e
while echo "[status $?]" && read -r command; do
  sh -ec "$command" </dev/null
done
