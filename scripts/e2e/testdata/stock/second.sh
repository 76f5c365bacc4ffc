#!/bin/bash
# Runs on the stock server. It starts a second node, "second", in namespaces on the site's network, with its own
# libvirtd and the same kernel's KVM and WireGuard. That libvirtd uses neither AppArmor nor cgroups, because
# both nodes would use the same names for a guest that migrates.
set -e
dir=/var/lib/second
if [ "${1-}" != inside ]; then
	mkdir -p $dir/{lib,log,etc,state}
	cp -a /var/cache/libvirt $dir/cache # saves probing QEMU again
	printf 'security_driver = "none"\ncgroup_controllers = []\nnamespaces = []\n' >$dir/etc/qemu.conf
	printf 'auth_unix_rw = "none"\nauth_unix_ro = "none"\nhost_uuid = "%s"\n' "$(cat /proc/sys/kernel/random/uuid)" \
		>$dir/etc/libvirtd.conf
	eucad token create --role node --zone eucad-1a >$dir/token
	ip netns add second
	ip -n switch link add second type veth peer name eth0 netns second
	ip -n switch link set second master lan up
	printf 'link set lo up\nlink set eth0 up\naddress add 192.168.77.3/24 dev eth0\n' | ip -n second -batch -
	# machine.slice keeps this node's guests off CPU 0 too; bootStockServerWith says why.
	exec systemd-run --unit second --slice machine.slice --property TimeoutStopSec=10 \
		ip netns exec second unshare --mount --uts --pid --fork --mount-proc "$(readlink -f "$0")" inside
fi
hostname second
mount -t tmpfs -o mode=0755 run /run
for pair in lib:/var/lib/libvirt log:/var/log/libvirt cache:/var/cache/libvirt etc:/etc/libvirt state:/var/lib/eucad; do
	mount --bind "$dir/${pair%:*}" "${pair#*:}"
done
virtlogd -d
libvirtd -d
virsh capabilities >/dev/null
eucad --role node --join 192.168.77.2:8774 --token $dir/token &
wait
