#!/bin/sh
# Prints what eucad must leave as it was: rules, routes, links, sysctls, mounts, libvirt's objects, and the names of
# the files in the directories that are its arguments.
set -e
nft --stateless list ruleset
iptables-legacy-save | grep -e '^-' || true
for version in -4 -6; do
	printf '%s\n' rule 'route show table all' address 'neigh show proxy' 'neigh show nud permanent' |
		ip "$version" -brief -batch -
done
ip -brief link
ip netns list | cut -d' ' -f1
sysctl -a -r '^(net|vm)\.' 2>/dev/null | grep -v -e nf_conntrack_count -e tcp_fastopen_key -e netdev_rss_key
findmnt --raw --noheadings --output TARGET
virsh -q 'list --all --name; secret-list; net-list --all'
find "$@" -xdev
