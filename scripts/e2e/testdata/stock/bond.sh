#!/bin/sh
# Replaces the uplink of site.sh by a VLAN on a bond with the legs eth2 and eth3, which NetworkManager manages. The
# bond takes the MAC of its active leg.
set -e
ip link delete eno1
ip -n switch -batch - <<END
link add trunk up type bridge
link add link trunk name access master lan up type vlan id 100
link add port2 master trunk up type veth peer name eth2 netns 1
link add port3 master trunk up type veth peer name eth3 netns 1
END
printf '[main]\nno-auto-default=*\ndns=none\n' >/etc/NetworkManager/conf.d/site.conf
systemctl start NetworkManager
nmcli connection add type bond con-name bond0 ifname bond0 ipv4.method disabled ipv6.method disabled \
	bond.options mode=active-backup,miimon=100,fail_over_mac=active,primary=eth2
for leg in eth2 eth3; do nmcli connection add type ethernet con-name $leg ifname $leg master bond0; done
nmcli connection add type vlan con-name uplink ifname bond0.100 dev bond0 id 100 ip4 192.168.77.2/24 gw4 192.168.77.1 \
	ipv6.method link-local
nmcli connection up uplink
