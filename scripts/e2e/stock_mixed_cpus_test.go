package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

// TestStockMixedCPUs live-migrates a KVM guest between two servers, of which "older" lacks ADX, as Haswell does.
func TestStockMixedCPUs(t *testing.T) {
	tier.Require(t, tier.Stock)
	s, older := bootMixedServers(t)
	s.ok(setUpOneZone + "--peer-listen 192.168.78.1:8774 --public-routing head --public-interface eno1.100")
	token := s.ok("eucad token create --role node --zone eucad-1a 2>/dev/null")
	older.ok("echo " + token + " | eucad setup --role node --join 192.168.78.1:8774 --token /dev/stdin")
	s.eventually("both nodes are in service", inService(s.machine, "stock", "older"))
	s.ok("eucad node cordon older")
	g := s.site.newGuest(s.prepareLaunch())
	check := func(adx, drain string) {
		t.Helper()
		if got := g.sh("grep -qw adx /proc/cpuinfo && echo yes || echo no"); got != adx {
			t.Fatalf("the guest has ADX: %s, want %s", got, adx)
		}
		out := s.ok("eucad node uncordon older; eucad node groups; eucad node drain stock --dry-run")
		if t.Log(out); !regexp.MustCompile(g.id + ` +\S+ +` + drain).MatchString(out) {
			t.Fatalf("the preview does not match %q", drain)
		}
	}
	check("yes", "restart +older .*adx")

	s.site.ec2("stop-instances", "--instance-ids", g.id)
	s.site.await("stopped", g.id)
	s.ok("eucad node cordon older; eucad setup --cpu-model common")
	older.ok("eucad setup --cpu-model common")
	s.awaitOutput("2", "eucad node groups | grep -c ' common '")
	s.site.ec2("start-instances", "--instance-ids", g.id)
	s.site.await("running", g.id)
	g = s.site.guest(g.id, g.key)
	g.up()
	check("no", "live-migrate +older +-")
	s.migrateBothWays(t, g, "older")
}

// bootMixedServers installs eucad on two servers, which a cable connects as 192.168.78.1 and 192.168.78.2.
func bootMixedServers(t *testing.T) (newer, older *stockServer) {
	cable := filepath.Join(libvirttest.Dir(t), "cable")
	boot := func(n int, name, options string) *stockServer {
		s := bootStockServerWith(t, "apparmor=0 quiet systemd.show_status=0", fmt.Sprintf(
			"-device virtio-net-pci,netdev=cable,mac=52:54:00:78:00:0%d "+
				"-netdev stream,id=cable,addr.type=unix,addr.path=%s,%s", n, cable, options))
		s.ok(fmt.Sprintf("set -e; hostname %[1]s; echo 127.0.1.1 %[1]s >>/etc/hosts; "+
			"ip address add 192.168.78.%[2]d/24 dev eth2; ip link set eth2 up", name, n))
		s.install()
		return s
	}
	return boot(1, "stock", "server=on"), boot(2, "older", "server=off -cpu EPYC,+svm,+npt,-adx")
}
