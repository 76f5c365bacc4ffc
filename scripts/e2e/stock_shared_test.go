package e2e

import (
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestStockSharedHost runs eucad on a server that has other work: NetworkManager with a VLAN on a bond, NFS, huge
// pages, other libvirt domains and Docker. Its one instance boots no system.
func TestStockSharedHost(t *testing.T) {
	tier.Require(t, tier.Stock)
	// Emulated AppArmor takes most of a boot, and TestStockHost covers it.
	s := bootStockServerWith(t, "apparmor=0 quiet systemd.show_status=0", "")
	s.give("testdata/stock/bond.sh", "bond.sh")
	s.give("testdata/host-state.sh", "host-state.sh")
	s.give(deb(t), "eucad.deb")
	// These modules add sysctls when eucad first needs them.
	s.ok("sh bond.sh; modprobe -a nf_conntrack nf_nat; virsh capabilities; qemu-img create -q -f qcow2 blank 1M")
	const state = "sh host-state.sh /etc /run /var /tmp /dev/shm /usr/lib/systemd /usr/lib/NetworkManager"
	before := s.ok(state)

	s.ok("dpkg -i eucad.deb")
	s.ok(setUpOneZone + "--peer-listen " + stockLAN + ":8774 --public-interface bond0.100 --node-cpus 1")
	s.eventually("eucad answers", inService(s.machine, "stock"))
	s.credentials()
	s.site.env = append(s.site.env, s.env...)
	g := s.site.guest(s.site.launchBlank(s.ok("eucad image import blank --name blank 2>/dev/null")), "")
	s.ok("virsh suspend " + g.id) // its firmware's timer is costly under nested emulation

	s.step("NetworkManager", func(*testing.T) { s.managedUplink(g) })
	s.step("capacity", func(*testing.T) { s.sharedCapacity(g) })
	s.step("purge", func(t *testing.T) {
		s.ok("systemctl disable --now eucad && eucad purge --yes && cp /usr/bin/eucad /usr/local/bin && dpkg --purge eucad")
		compareHostStates(t, before, s.ok(state), sharedRuntimeFiles+
			`|^/run/(systemd|udev|NetworkManager)/|^/var/log/libvirt/qemu/theirs|/systemd-private-`+
			`|^/run/(ufw.lock|virtlogd.pid)|^/var/(lib/NetworkManager/|lib/eucad-backup-keys|log/dpkg.log)`)
	})
	s.step("NFS", func(*testing.T) { s.networkFileSystems() })
	s.step("Docker", func(*testing.T) { s.laterDocker() })
}

func (s *stockServer) managedUplink(g guest) {
	neighbour := "ip -brief neighbour show " + g.public + " | awk '{print $3}'"
	mac := func() string { return s.ok("cat /sys/class/net/bond0.100/address") }
	for _, change := range []string{
		"true",
		"nmcli device reapply bond0.100",
		"nmcli connection down uplink && nmcli connection up uplink",
		"systemctl restart NetworkManager && nm-online -qs",
		"ip -n switch -batch - <<END\nlink set port2 down\nlink set port3 down\nEND\n" +
			"until grep -q 0 /sys/class/net/bond0/carrier; do sleep 0.2; done; " +
			"ip -n switch link set port2 up; ip -n switch link set port3 up; " + awaitActiveLeg("eth2"),
	} {
		s.t.Log(change)
		s.ok(change)
		s.site.awaitOutput(mac(), "sh", "-c",
			"ip neighbour flush dev site; ping -c 1 -W 1 "+g.public+" >/dev/null; "+neighbour)
		s.awaitOutput("2 1", "echo $(ip neighbour show proxy | wc -l) $(cat /proc/sys/net/ipv6/conf/bond0.100/proxy_ndp)")
	}
	s.t.Log("a leg fails, and the site's router learns the new MAC without asking")
	s.ok("ip -n switch link set port2 down; " + awaitActiveLeg("eth3"))
	s.site.awaitOutput(mac(), "sh", "-c", neighbour)
	s.ok("ip -n switch link set port2 up; " + awaitActiveLeg("eth2"))

	s.awaitOutput("unmanaged", "nmcli -t device | grep -E '^(eucad0|euv)' | cut -d: -f3 | sort -u")
	s.ok("for t in tap0 tap0123456789a; do ip tuntap add $t mode tap; " +
		"ip addr add 192.0.2.1 dev $t; ip link set $t up; done")
	defer s.ok("ip link delete tap0; ip link delete tap0123456789a")
	s.awaitOutput("tap0123456789a", "nmcli -t device | grep '^tap.*:unmanaged' | cut -d: -f1")
}

func awaitActiveLeg(leg string) string {
	return "until grep -q " + leg + " /sys/class/net/bond0/bonding/active_slave; do sleep 0.2; done"
}

func (s *stockServer) sharedCapacity(g guest) {
	s.awaitOutput("1", allowedCPUs(g.id))
	whole := s.offerOf("stock")
	defer s.ok("virsh 'destroy theirs; destroy theirs-huge'; sysctl -qw vm.nr_hugepages=0")
	s.ok("sysctl -qw vm.nr_hugepages=500 && " + startForeignDomain("theirs", "") + " && " +
		startForeignDomain("theirs-huge", "<memoryBacking><hugepages/></memoryBacking>"))
	s.awaitOffer("stock", nodeOffer{4, whole.MemoryMiB - 1000 - 256})
	if out := s.ok("eucad doctor"); !strings.Contains(out, "SELinux is not enforcing") {
		s.t.Errorf("with apparmor=0, the kernel has SELinux but no policy:\n%s", out)
	}

	// The guest is suspended, so it may move to CPU 0.
	s.ok("systemctl set-property machine.slice AllowedCPUs=0-1; eucad setup --node-cpus 0 --node-memory 256M")
	s.awaitOffer("stock", nodeOffer{4, 256})
	s.awaitOutput("0", allowedCPUs(g.id))
}

// runByHand starts eucad without its package, and returns what stops it.
func (s *stockServer) runByHand(dir, flags string) (stop func()) {
	s.ok("systemd-run --collect -u by-hand eucad --role all --dir " + dir + " " + flags)
	s.tells("in service", "node", "list", "--dir", dir)
	return func() { s.ok("systemctl stop by-hand") }
}

func (s *stockServer) networkFileSystems() {
	s.ok(`set -e; mkdir -p /srv/nfs/pool /mnt/safe /mnt/unsafe; printf '[nfsd]\ngrace-time=10\n' >/etc/nfs.conf
		echo '/srv/nfs 127.0.0.1(rw,sync,no_root_squash,no_subtree_check)' >/etc/exports
		systemctl start rpcbind nfs-server
		mount -o vers=4.2 127.0.0.1:/srv/nfs /mnt/safe; mount -o vers=3,nolock 127.0.0.1:/srv/nfs /mnt/unsafe`)
	s.fails("eucad --role all --dir /mnt/safe/new", `/mnt/safe is a network file system \(nfs4\)`)
	s.fails("eucad --role all --dir /srv/state --volumes /mnt/unsafe/pool", "mounted with nolock")
	s.runByHand("/srv/state", "--volumes /mnt/safe/pool")()

	s.t.Log("an existing store opens on NFS, but an earlier release's state gets no unsafe locks")
	s.ok("cp -a /srv/state /srv/nfs/old && rm /srv/nfs/old/node/sharing.json")
	s.fails("eucad --role all --dir /mnt/safe/old --volumes /mnt/unsafe/pool", "mounted with nolock")
	stop := s.runByHand("/mnt/safe/old", "--volumes /mnt/safe/pool")
	s.fails("eucad doctor --dir /mnt/safe/old", "BAD .*SQLite can corrupt")
	stop()
	s.ok("eucad purge --yes --dir /mnt/safe/old")
	s.awaitOutput("0", "sysctl -n net.ipv4.ip_forward")
}

// laterDocker has Docker start after eucad, and outlast it.
func (s *stockServer) laterDocker() {
	stop := s.runByHand("/srv/beside-docker", "")
	s.give("/bin/busybox", "busybox")
	s.ok("systemctl start docker && chmod +x busybox && tar -c busybox | docker import - busybox && " +
		"docker run --detach --name other busybox /busybox sleep 3600")
	check := func() {
		s.awaitOutput("hello", "docker exec other /busybox timeout 20 /busybox wget -qO- http://"+siteWeb+"/")
		if rules := s.ok("iptables -S FORWARD"); !strings.Contains(rules, "-P FORWARD DROP") {
			s.t.Errorf("Docker leaves the host an open router:\n%s", rules)
		}
	}
	check()
	stop()
	s.ok("eucad purge --yes --dir /srv/beside-docker")
	check()
}
