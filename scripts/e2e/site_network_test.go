package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// siteLayout has two hosts and a file server on a network that the cloud does not otherwise use.
const siteLayout = `host outside -
host nas - storage=192.168.40.9/24
host first eucad-1a lan=10.77.0.1/24 storage=192.168.40.11/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head
host second eucad-1a lan=10.77.0.2/24 storage=192.168.40.12/24 -- --role node --join 10.77.0.1:8774
`

// routeToSite associates the default VPC with the only local gateway, and adds a route to it.
func (m *machine) routeToSite(vpc, cidr string) {
	m.t.Helper()
	table := m.ec2("describe-local-gateway-route-tables", "--query", "LocalGatewayRouteTables[0].LocalGatewayRouteTableId")
	gateway := m.ec2("create-local-gateway-route-table-vpc-association", "--vpc-id", vpc,
		"--local-gateway-route-table-id", table, "--query", "LocalGatewayRouteTableVpcAssociation.LocalGatewayId")
	m.ec2("create-route", "--destination-cidr-block", cidr, "--local-gateway-id", gateway, "--route-table-id",
		m.ec2("describe-route-tables", "--filters", "Name=vpc-id,Values="+vpc, "--query", "RouteTables[0].RouteTableId"))
}

// awaitPing waits until an address answers the guest, or no longer does.
func (g guest) awaitPing(addr string, answers bool) {
	g.from.t.Helper()
	g.from.eventually(fmt.Sprint(addr, " answers: ", answers), func() error {
		if got := g.sh("ping -c 1 -W 2 " + addr + " >/dev/null 2>&1 && echo true || echo false"); got != fmt.Sprint(answers) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

var returnRoute = regexp.MustCompile(`ip route add .*`)

func TestSiteNetwork(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newLab(t, siteLayout)
	h, node, nas := l.front("first"), l.host("second"), l.host("nas")
	doctorReports := func(want bool, text string) {
		t.Helper()
		h.eventually("doctor's finding", func() error {
			if out, _ := h.try("eucad", "doctor", "--cloud"); strings.Contains(out, text) != want {
				return fmt.Errorf("want %q: %v\n%s", text, want, out)
			}
			return nil
		})
	}
	h.ok("eucad", "site-network", "add", "lab", "--interface", "typo0", "--address", "192.168.40.2/24")
	doctorReports(true, "this host has no interface typo0")
	h.ok("eucad", "site-network", "set", "lab", "--interface", "storage")
	doctorReports(false, "site network")

	vpc := h.ec2("describe-vpcs", "--query", "Vpcs[0].VpcId")
	route := returnRoute.FindString(h.ok("eucad", "site-network", "grant", "lab", vpc))
	nas.ok("sh", "-c", route)
	node.ok("sh", "-c", route) // so that only the gateway keeps it from answering
	h.routeToSite(vpc, "192.168.40.0/24")

	key, group := h.access(l.dir)
	h.ok("eucad", "node", "cordon", "first")
	g := h.newGuest(h.ok("eucad", "image", "import", "--name", "tiny", l.tiny), key, group)
	h.ok("eucad", "node", "uncordon", "first")
	works := func(when string) {
		t.Helper()
		g.awaitPing("192.168.40.9", true)
		fromSite := g
		fromSite.from = nas
		out, err := fromSite.ssh(g.private, "echo $SSH_CONNECTION; seq 50000")
		if !strings.HasPrefix(out, "192.168.40.9 ") || strings.Count(out, "\n") != 50000 {
			t.Fatalf("%s: SSH from the site: %v: %.200s", when, err, out)
		}
	}
	works("on the node")
	if out, err := nas.try("ping", "-c", "1", "-W", "1", g.private); err == nil {
		t.Errorf("a ping passes without a rule: %s", out)
	}
	node.ok("ip", "address", "add", "192.168.40.13/24", "dev", "storage")
	for _, host := range []string{"192.168.40.11", "192.168.40.12", "192.168.40.13"} {
		g.awaitPing(host, false)
	}

	h.ok("eucad", "instance", "migrate", g.id, "--to", "first")
	works("after a migration")
	l.do("kill", "first")
	l.do("start", "first")
	works("after a restart")

	h.ok("eucad", "site-network", "revoke", "lab", vpc)
	g.awaitPing("192.168.40.9", false)
	h.ok("eucad", "site-network", "remove", "lab")
	h.terminate(g.id)
	l.clean("first", "second")
}

// siteNetwork connects a range beyond the site's router through the server's VLAN, with ufw dropping forwarded packets.
func (s *stockServer) siteNetwork(t *testing.T, g guest) {
	defer s.try("ufw disable")
	s.site.ok("ip", "address", "add", "10.200.0.1/32", "dev", "lo")
	s.ok("eucad site-network add lab --interface eno1.100 --address 192.168.77.3/24 --ranges 10.200.0.0/16 --router " +
		siteRouter)
	vpc := s.site.ec2("describe-vpcs", "--filters", "Name=is-default,Values=true", "--query", "Vpcs[0].VpcId")
	s.site.ok("sh", "-c", returnRoute.FindString(s.ok("eucad site-network grant lab "+vpc)))
	s.site.routeToSite(vpc, "10.200.0.0/16")
	s.ok("ufw allow 22/tcp; ufw --force enable")
	s.hasNetwork(g)
	g.awaitPing("10.200.0.1", true)
	if out, err := g.ssh(g.private, "echo $SSH_CONNECTION", "-b", "10.200.0.1"); !strings.HasPrefix(out, "10.200.0.1 ") {
		t.Errorf("SSH from the site: %v: %s", err, out)
	}
	s.ok("eucad site-network revoke lab " + vpc + "; eucad site-network remove lab")
}
