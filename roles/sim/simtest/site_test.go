package simtest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"eucad/net/fabric"
	"eucad/roles/plan"
	"eucad/scripts/tier"
)

// TestSiteSeeds grants, associates and revokes a site network between host faults, and compares the hosts' networks
// with a model. The gateway's address counts as a public one, so headedZone checks that no two hosts answer for it.
func TestSiteSeeds(t *testing.T) {
	for s := range tier.Size[uint64](2, 10, 30) {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, s)
			inHeadedZone(t, 3, []plan.Regime{plan.Head, plan.Edge}[s%2], func(t *testing.T, z *headedZone) {
				r, m := rand.New(rand.NewPCG(s, 0)), newSiteModel(z)
				for _, h := range []*headedHost{z.gateway(), z.hosts[r.IntN(len(z.hosts))]} {
					for range 10 {
						m.check([]func(){m.grant, m.grant, m.revoke, m.toggle, m.toggle, m.addBlock}[r.IntN(6)])
					}
					if m.grant(); m.association == "" {
						m.toggle()
					}
					m.check(func() {
						z.suffer(h, hostFaults[r.IntN(len(hostFaults))], time.Duration(30+r.IntN(40))*time.Second,
							time.Duration(r.IntN(2)*r.IntN(60))*time.Second)
					})
				}
				m.check(m.revoke)
			})
		})
	}
}

// A siteModel is what the default VPC's access to a site network should be.
type siteModel struct {
	*headedZone
	vpc, table, association string
	blocks, granted         []netip.Prefix
}

func newSiteModel(z *headedZone) *siteModel {
	m := &siteModel{headedZone: z, vpc: z.ec2("vpcId", "DescribeVpcs"),
		blocks: []netip.Prefix{netip.MustParsePrefix("172.31.0.0/16")}}
	m.operate(true, "POST", "?interface=eth1&address=192.168.40.2/24&zone="+zones[0])
	z.public = append(z.public, netip.MustParseAddr("192.168.40.2"))
	m.grant()
	m.table = z.ec2("localGatewayRouteTableId", "DescribeLocalGatewayRouteTables")
	m.toggle()
	z.ec2("return", "CreateRoute", "RouteTableId", z.ec2("routeTableId", "DescribeRouteTables"),
		"DestinationCidrBlock", "192.168.40.0/24", "LocalGatewayId", z.ec2("localGatewayId", "DescribeLocalGateways"))
	return m
}

func (m *siteModel) operate(succeeds bool, method, path string) {
	w := httptest.NewRecorder()
	m.cloud.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest(method, "/site-networks/lab"+path, nil))
	if (w.Code == http.StatusOK) != succeeds {
		m.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
}

func (m *siteModel) grant() {
	m.operate(true, "PUT", "/grants/"+m.vpc)
	m.granted = m.blocks
}

func (m *siteModel) revoke() {
	m.operate(m.granted != nil, "DELETE", "/grants/"+m.vpc)
	m.granted, m.association = nil, ""
}

// toggle deletes the association, or tries to create it.
func (m *siteModel) toggle() {
	const create = "CreateLocalGatewayRouteTableVpcAssociation"
	switch args := []string{"VpcId", m.vpc, "LocalGatewayRouteTableId", m.table}; {
	case m.association != "":
		m.ec2("state", "DeleteLocalGatewayRouteTableVpcAssociation", "LocalGatewayRouteTableVpcAssociationId", m.association)
		m.association = ""
	case m.granted != nil:
		m.association = m.ec2("localGatewayRouteTableVpcAssociationId", create, args...)
	default:
		if status, body := m.call(m.accounts[0], create, args...); status != http.StatusBadRequest {
			m.t.Fatalf("an association without a grant: %s", body)
		}
	}
}

func (m *siteModel) addBlock() {
	if n := len(m.blocks); n < 5 { // the quota
		block := m.ec2("cidrBlock", "AssociateVpcCidrBlock", "VpcId", m.vpc, "CidrBlock", fmt.Sprintf("100.64.%d.0/24", n))
		m.blocks = append(m.blocks, netip.MustParsePrefix(block))
	}
}

// check takes a step, and then follows each guest's route to the site and back.
func (m *siteModel) check(step func()) {
	step()
	time.Sleep(time.Second)
	routers, gateway := map[netip.Addr]fabric.Router{}, m.gateway().tunnel
	for _, h := range append(slices.Clip(m.hosts), m.far) {
		var got, want []netip.Prefix
		for _, r := range h.net.Config().Routers {
			if routers[h.tunnel] = r; len(r.Sites) > 0 {
				got = r.Sites[0].CIDRs
			}
		}
		if h.tunnel == gateway && m.association != "" {
			want = m.granted
		}
		if !slices.Equal(got, want) {
			m.t.Fatalf("%s connects %v to the site, want %v", h.Name, got, want)
		}
	}
	for at, r := range routers {
		for _, p := range r.Ports {
			routes := r.Tables[0].Routes
			way := routes[slices.IndexFunc(routes, func(o fabric.Route) bool { return o.Dest.String() == "192.168.40.0/24" })]
			leads := func(w fabric.Way) bool { return w.Number == way.Way && (w.Host == gateway || w.Site != "") }
			out := !way.Drop && slices.ContainsFunc(r.Ways, leads) && slices.ContainsFunc(routers[gateway].Ways, leads)
			back := at == gateway || slices.Contains(routers[gateway].Remotes, fabric.Remote{Addr: p.Addr, Host: at, Port: p.ID})
			if out != (m.association != "") || out && !back {
				m.t.Fatalf("%s on %s: out %v and back %v, with the association %q", p.Addr, at, out, back, m.association)
			}
		}
	}
}
