#!/bin/sh
# Builds a machine's root file system, and runs systemd in it. machine.ts starts this as process 1 of new namespaces.
# /usr and /etc are overlays of the host's, so writes stay in DIRECTORY. The machine has no disks or other real devices,
# cannot write to /sys or /proc/sys, sees only its own cgroup, and has no units but the journal and empty targets.
# usage: machine-boot.sh DIRECTORY NAME SUDO_FILES
set -eu
directory=$1 name=$2 sudo_files=$3
mkdir -p "$directory/root"
mount --bind "$directory/root" "$directory/root"
cd "$directory/root"
mkdir -p dev home proc root run sys tmp var/lib var/log var/tmp host
chmod 1777 tmp var/tmp
for each in bin sbin lib lib64; do [ ! -e "/usr/$each" ] || ln -s "usr/$each" "$each"; done
for each in usr etc; do
  mkdir "$each" "../$each-upper" "../$each-work"
  mount -t overlay overlay -o "lowerdir=/$each,upperdir=$directory/$each-upper,workdir=$directory/$each-work" "$each"
done
mkdir -p ../local/bin ../units
mount --bind ../local usr/local
cp -a "$sudo_files/usr" "$sudo_files/etc" .

cp usr/lib/systemd/system/systemd-journald.service usr/lib/systemd/system/systemd-journald.socket ../units
for each in sysinit basic multi-user; do echo '[Unit]' > "../units/$each.target"; done
echo 'Wants=systemd-journald.service' >> ../units/multi-user.target
for each in etc/systemd usr/lib/systemd/system-generators run dev; do mount -t tmpfs -o mode=755 tmpfs "$each"; done
mount --bind ../units usr/lib/systemd/system
mkdir etc/systemd/system dev/pts dev/shm

for each in null zero full random urandom tty; do cp -a "/dev/$each" dev; done
ln -s /proc/self/fd dev/fd
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t proc proc proc
for each in proc/sys proc/sysrq-trigger; do [ ! -e "$each" ] || mount --bind -o ro "$each" "$each"; done
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

pivot_root . host
umount --lazy /host
hostname "$name"
rm -f /etc/hostname /etc/hosts /etc/fstab /etc/machine-id
echo "127.0.0.1 localhost $name" > /etc/hosts
useradd --create-home --no-user-group --shell /bin/bash reader
echo 'reader ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/reader
exec setpriv --bounding-set=-sys_time,-sys_module,-sys_boot,-sys_rawio,-syslog,-audit_control,-audit_read,-wake_alarm \
  env -i container=test /usr/lib/systemd/systemd --unit=multi-user.target
