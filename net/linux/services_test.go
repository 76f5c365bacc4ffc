package linux_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"eucad/api/sigv4/sigv4test"
	"eucad/net/linux"
	"eucad/roles/plan"
)

// A dualVpc is a VPC with IPv6, an internet gateway, a public dual-stack subnet, and a group that
// admits TCP port 80 from its own members.
type dualVpc struct {
	*region
	id, subnet, table, group string
	ipv6                     netip.Prefix
}

func (r *region) dualVpc(second int) *dualVpc {
	v := &dualVpc{region: r}
	v.id = r.ec2("vpcId", "CreateVpc CidrBlock=10.%d.0.0/16 AmazonProvidedIpv6CidrBlock=true", second)
	r.ec2("", "ModifyVpcAttribute VpcId=%s EnableDnsHostnames.Value=true", v.id)
	v.ipv6 = netip.MustParsePrefix(r.ec2("ipv6CidrBlock", "DescribeVpcs VpcId.1=%s", v.id))
	v.subnet = r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=10.%d.0.0/24 Ipv6CidrBlock=%s", v.id, second, v.nth(0))
	v.table = r.ec2("routeTableId", "DescribeRouteTables Filter.1.Name=vpc-id Filter.1.Value.1=%s", v.id)
	igw := r.ec2("internetGatewayId", "CreateInternetGateway")
	r.ec2("", "AttachInternetGateway VpcId=%s InternetGatewayId=%s", v.id, igw)
	r.ec2("", "CreateRoute RouteTableId=%s DestinationIpv6CidrBlock=::/0 GatewayId=%s", v.table, igw)
	v.group = r.ec2("groupId", "CreateSecurityGroup VpcId=%s GroupName=web GroupDescription=web", v.id)
	v.admit(v.group, 80, "Groups.1.GroupId="+v.group)
	return v
}

// nth returns a /64 of the VPC.
func (v *dualVpc) nth(n byte) netip.Prefix {
	b := v.ipv6.Addr().As16()
	b[7] += n
	return netip.PrefixFrom(netip.AddrFrom16(b), 64)
}

func (r *region) admit(group string, port int, source string) {
	r.t.Helper()
	r.ec2("", "AuthorizeSecurityGroupIngress GroupId=%s IpPermissions.1.IpProtocol=tcp IpPermissions.1.FromPort=%d "+
		"IpPermissions.1.ToPort=%[2]d IpPermissions.1.%s", group, port, source)
}

// launchDual launches a dual-stack guest, and returns it with its IPv6 address.
func (v *dualVpc) launchDual(host int, more string) (*guest, string) {
	v.t.Helper()
	g := v.launch(host, v.subnet, v.group, "NetworkInterface.1.Ipv6AddressCount=1 "+more)
	addr := v.ec2("ipv6Address", "DescribeInstances InstanceId.1=%s", g.port.ID)
	return g.ownIPv6(addr).serveIPv6(80), addr
}

// comesToSay fails the test unless get returns want before long.
func comesToSay(t *testing.T, what, want string, get func() string) {
	t.Helper()
	var got string
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if got = get(); strings.Contains(got, want) {
			return
		}
	}
	t.Errorf("%s: got %q, want %q", what, got, want)
}

// resolves fails the test unless the server comes to give these addresses for a name.
func (g *guest) resolves(server, name string, kind uint16, want ...string) {
	g.t.Helper()
	slices.Sort(want)
	comesToSay(g.t.(*testing.T), name+" "+dns.TypeToString[kind], fmt.Sprint(want), func() string {
		var answer *dns.Msg
		err := g.ns.Do(func() (err error) {
			answer, err = dns.Exchange(new(dns.Msg).SetQuestion(name+".", kind), net.JoinHostPort(server, "53"))
			return err
		})
		if err != nil {
			return err.Error()
		}
		var got []string
		for _, rr := range answer.Answer {
			got = append(got, dns.Field(rr, 1))
		}
		slices.Sort(got)
		return fmt.Sprint(got)
	})
}

// from returns what a server says to a connection from one of the guest's addresses, or the error.
func (g *guest) from(source netip.Addr, server string) (said string) {
	err := g.ns.Do(func() error {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: source.AsSlice()}, Timeout: patience}
		c, err := d.Dial("tcp", server)
		if err != nil {
			return err
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(5 * time.Second))
		b, err := io.ReadAll(c)
		said = "from " + string(b)
		return err
	})
	if err != nil {
		return err.Error()
	}
	return said
}

func port80(addr any) string { return net.JoinHostPort(fmt.Sprint(addr), "80") }

func TestResourceNames(t *testing.T) {
	v := newRegion(t, 2, plan.Edge, false, func(_ *region, o *linux.Options) { o.Resolver = worldDNS }).dualVpc(0)
	v.ec2("", "ModifySubnetAttribute SubnetId=%s EnableResourceNameDnsARecordOnLaunch.Value=true", v.subnet)
	client, _ := v.launchDual(0, "")
	server, ipv6 := v.launchDual(1, "PrivateDnsNameOptions.HostnameType=resource-name")
	name := server.port.ID + ".test-1.compute.internal"
	client.resolves("10.0.0.2", name, dns.TypeA, server.port.Addr.String())
	client.resolves("10.0.0.2", name, dns.TypeAAAA)
	if got := server.dhcp("$hostname"); got != server.port.ID {
		t.Errorf("DHCP gives the hostname %q, want %s", got, server.port.ID)
	}
	v.ec2("", "ModifyPrivateDnsNameOptions InstanceId=%s EnableResourceNameDnsARecord=false "+
		"EnableResourceNameDnsAAAARecord=true", server.port.ID)
	client.resolves("fd00:ec2::253", name, dns.TypeAAAA, ipv6)
	client.resolves("10.0.0.2", name, dns.TypeA)
	byAddress := "ip-" + strings.ReplaceAll(server.port.Addr.String(), ".", "-") + ".test-1.compute.internal"
	client.resolves("10.0.0.2", byAddress, dns.TypeA, server.port.Addr.String())
}

// dhcp asks for a lease, and returns text with the variables of udhcpc expanded.
func (g *guest) dhcp(text string) string {
	g.t.Helper()
	script := g.t.TempDir() + "/script"
	g.sh(`printf '#!/bin/sh\n[ $1 != bound ] || echo "%s" >$0.out\n' >%s && chmod +x %[2]s`, text, script)
	g.sh("busybox udhcpc -i eth0 -n -q -f -t 20 -T 1 -O staticroutes -s %s", script)
	return strings.TrimSpace(g.sh("cat %s.out", script))
}

func TestPrefixDelegation(t *testing.T) {
	for _, regime := range []plan.Regime{plan.Edge, plan.Head} {
		t.Run(string(regime), func(t *testing.T) {
			v := newRegion(t, 2, regime, false).dualVpc(0)
			v.world.serveIPv6(80)
			other, otherIPv6 := v.launchDual(0, "")
			owner, _ := v.launchDual(1, "NetworkInterface.1.Ipv4PrefixCount=1 NetworkInterface.1.Ipv6PrefixCount=1")
			describe := func(element string) string {
				return v.ec2(element, "DescribeInstances InstanceId.1=%s", owner.port.ID)
			}
			four, six := netip.MustParsePrefix(describe("ipv4Prefix")), netip.MustParsePrefix(describe("ipv6Prefix"))
			a4, a6 := four.Addr().Next().Next(), six.Addr().Next().Next()
			owner.sh("ip addr add %s/32 dev eth0 && %s", a4, addIPv6(a6.String(), "eth0"))

			// The group admits only its members, so the prefixes count as the owner's.
			comesToSay(t, "IPv4", "from "+a4.String(), func() string { return owner.from(a4, port80(other.port.Addr)) })
			comesToSay(t, "IPv6", "from "+a6.String(), func() string { return owner.from(a6, port80(otherIPv6)) })
			v.settled(other, port80(a4), other.port.Addr.String())
			v.settled(other, port80(a6), otherIPv6)
			comesToSay(t, "out", "from "+a6.String(), func() string { return owner.from(a6, port80("2001:db8::9")) })
			v.world.blocked(port80(a6))
			v.admit(v.group, 80, "Ipv6Ranges.1.CidrIpv6=::/0")
			v.settled(v.world, port80(a6), "2001:db8::9")

			// An interface cannot use the addresses of another one's prefix.
			stolen := a6.Next()
			other.sh("%s", addIPv6(stolen.String(), "eth0"))
			heard := v.world.receiveIPv6(9)
			other.sendFrom(stolen, "[2001:db8::9]:9")
			if heard(300 * time.Millisecond) {
				t.Errorf("a packet from %s left through an interface without that prefix", stolen)
			}
			other.sendFrom(ip(otherIPv6), "[2001:db8::9]:9")
			if !heard(10 * time.Second) {
				t.Error("a packet from the interface's own address did not arrive")
			}
			other.sh("ip addr del %s/128 dev eth0", stolen)

			eni := describe("networkInterfaceId")
			v.ec2("", "UnassignPrivateIpAddresses NetworkInterfaceId=%s Ipv4Prefix.1=%s", eni, four)
			v.ec2("", "UnassignIpv6Addresses NetworkInterfaceId=%s Ipv6Prefix.1=%s", eni, six)
			v.settled(other, port80(a4), "")
			v.settled(other, port80(a6), "")
			v.settled(v.world, port80(a6), "")
		})
	}
}

// receiveIPv6 listens on a UDP port. The function it returns reports whether a packet comes in time.
func (g *guest) receiveIPv6(port int) func(time.Duration) bool {
	c := g.listenUDP(fmt.Sprintf("[::]:%d", port))
	return func(wait time.Duration) bool {
		c.SetReadDeadline(time.Now().Add(wait))
		_, _, err := c.ReadFrom(make([]byte, 100))
		return err == nil
	}
}

func (g *guest) listenUDP(addr string) (c net.PacketConn) {
	g.t.Helper()
	if err := g.ns.Do(func() (err error) { c, err = net.ListenPacket("udp", addr); return err }); err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { c.Close() })
	return c
}

func (g *guest) sendFrom(source netip.Addr, to string) {
	g.t.Helper()
	c := g.listenUDP(netip.AddrPortFrom(source, 0).String())
	if _, err := c.WriteTo([]byte("hello"), net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to))); err != nil {
		g.t.Fatal(err)
	}
}

// worldDNS is the hosts' resolver: it knows one name with only an IPv4 address, and one with both.
func worldDNS(_ context.Context, query []byte) ([]byte, error) {
	q := new(dns.Msg)
	if err := q.Unpack(query); err != nil {
		return nil, err
	}
	a := new(dns.Msg).SetReply(q)
	for _, text := range []string{"old.example. 60 IN A 203.0.113.9", "new.example. 60 IN A 203.0.113.9",
		"new.example. 60 IN AAAA 2001:db8::9"} {
		rr, _ := dns.NewRR(text)
		if rr.Header().Name == q.Question[0].Name && rr.Header().Rrtype == q.Question[0].Qtype {
			a.Answer = append(a.Answer, rr)
		}
	}
	return a.Pack()
}

// TestIPv6OnlyWithNAT64 has guests without IPv4 reach an IPv4 host, from the NAT gateway's host and from another.
func TestIPv6OnlyWithNAT64(t *testing.T) {
	for _, regime := range []plan.Regime{plan.Edge, plan.Head} {
		t.Run(string(regime), func(t *testing.T) {
			v := newRegion(t, 2, regime, false, func(_ *region, o *linux.Options) {
				o.Resolver = worldDNS
				o.Metadata = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) })
			}).dualVpc(0)
			subnet := v.ec2("subnetId", "CreateSubnet VpcId=%s Ipv6Native=true Ipv6CidrBlock=%s", v.id, v.nth(1))
			v.ec2("", "ModifySubnetAttribute SubnetId=%s EnableDns64.Value=true", subnet)
			eip := v.ec2("allocationId", "AllocateAddress")
			public := v.ec2("publicIp", "DescribeAddresses AllocationId.1=%s", eip)
			nat := v.ec2("natGatewayId", "CreateNatGateway SubnetId=%s AllocationId=%s", v.subnet, eip)
			v.ec2("", "CreateRoute RouteTableId=%s DestinationIpv6CidrBlock=64:ff9b::/96 NatGatewayId=%s", v.table, nat)
			v.admit(v.group, 80, "IpRanges.1.CidrIp=0.0.0.0/0")
			dual, dualIPv6 := v.launchDual(0, "")
			dual.resolves("10.0.0.2", "old.example", dns.TypeAAAA) // its subnet has no DNS64
			go udpEcho(v.world.listenUDP("203.0.113.9:7"))

			const translated = "64:ff9b::cb00:7109"
			var guests []*guest
			for host := range v.hosts {
				g := v.start(host, subnet, v.group, "")
				guests = append(guests, g)
				own := v.ec2("ipv6Address", "DescribeInstances InstanceId.1=%s", g.port.ID)
				g.ownIPv6(own)
				v.settled(g, port80(dualIPv6), own)
				dual.resolves("10.0.0.2", g.port.ID+".test-1.compute.internal", dns.TypeAAAA, own)

				addr, rest, _ := strings.Cut(g.dhcp("$ip [$router] $dns $staticroutes"), " ")
				if want := "[] 169.254.169.253 169.254.169.254/32 169.254.0.1 169.254.128.0/17 169.254.0.1"; rest != want {
					t.Errorf("DHCP gives %q, want %q", rest, want)
				}
				g.port.Addr = ip(addr)
				g.static(netip.MustParsePrefix("169.254.0.0/17")) // with a default route, which must not work
				for server, want := range map[string]string{"169.254.169.254": addr, "[fd00:ec2::254]": own} {
					if got, err := g.get("GET", "http://"+server+"/"); err != nil || !strings.Contains(got, want) {
						t.Errorf("metadata at %s is asked from %q, %v; want %s", server, got, err, want)
					}
				}
				g.blocked(port80(dual.port.Addr))

				g.resolves("fd00:ec2::253", "old.example", dns.TypeAAAA, translated)
				g.resolves("169.254.169.253", "old.example", dns.TypeAAAA, translated)
				g.resolves("fd00:ec2::253", "new.example", dns.TypeAAAA, "2001:db8::9")
				v.settled(g, port80(translated), public)
				comesToSay(t, "ping", "true", func() string { return fmt.Sprint(g.ping(translated)) })
				for _, size := range []int{10, 4000} { // the large one is fragmented in both directions
					comesToSay(t, "UDP", fmt.Sprint("echo of ", size), func() string { return g.udp(translated, 7, size) })
				}
				comesToSay(t, "ICMP error", "connection refused", func() string { return g.udp(translated, 8, 10) })
			}
			v.ec2("", "DeleteNatGateway NatGatewayId=%s", nat)
			for _, g := range guests {
				v.settled(g, port80(translated), "")
			}
		})
	}
}

func udpEcho(c net.PacketConn) {
	buf := make([]byte, 9000)
	for {
		n, from, err := c.ReadFrom(buf)
		if err != nil {
			return
		}
		c.WriteTo(buf[:n], from)
	}
}

// udp sends a datagram, and describes the answer or the error.
func (g *guest) udp(host string, port, size int) string {
	sent := []byte(strings.Repeat("0123456789", size/10))
	got := make([]byte, 9000)
	err := g.ns.Do(func() error {
		c, err := net.Dial("udp", net.JoinHostPort(host, fmt.Sprint(port)))
		if err != nil {
			return err
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(time.Second))
		c.Write(sent)
		n, err := c.Read(got)
		got = got[:max(n, 0)]
		return err
	})
	if err != nil || !slices.Equal(got, sent) {
		return fmt.Sprintf("%d other bytes, %v", len(got), err)
	}
	return fmt.Sprint("echo of ", size)
}

// TestInterfaceEndpoint has guests in VPCs without any gateway call EC2 at AWS's own host name.
func TestInterfaceEndpoint(t *testing.T) {
	r := newRegion(t, 2, plan.Edge, false, func(r *region, o *linux.Options) {
		o.Resolver = worldDNS
		o.S3 = func(ctx context.Context, c net.Conn, vpc string) {
			r.cloud.FrontEnd().Endpoints.ServeS3(ctx, c, vpc, netip.MustParseAddrPort(c.RemoteAddr().String()).Addr())
		}
	})
	v := r.dualVpc(0)
	r.ec2("", "DeleteRoute RouteTableId=%s DestinationIpv6CidrBlock=::/0", v.table)
	subnet := r.ec2("subnetId", "CreateSubnet VpcId=%s CidrBlock=10.0.1.0/24 Ipv6CidrBlock=%s", v.id, v.nth(1))
	group := r.ec2("groupId", "CreateSecurityGroup VpcId=%s GroupName=api GroupDescription=api", v.id)
	endpoint := r.ec2("vpcEndpointId", "CreateVpcEndpoint VpcId=%s VpcEndpointType=Interface IpAddressType=dualstack "+
		"ServiceName=com.amazonaws.test-1.ec2 SubnetId.1=%s SecurityGroupId.1=%s", v.id, subnet, group)
	byType := "DescribeNetworkInterfaces Filter.1.Name=interface-type Filter.1.Value.1=vpc_endpoint"
	ipv4, ipv6 := r.ec2("privateIpAddress", "%s", byType), r.ec2("ipv6Address", "%s", byType)
	own := r.ec2("dnsName", "DescribeVpcEndpoints VpcEndpointId.1=%s", endpoint)
	key, err := r.cloud.Key(t.Context(), r.account)
	if err != nil {
		t.Fatal(err)
	}

	const host, failed = "ec2.test-1.amazonaws.com", "i/o timeout"
	roots := x509.NewCertPool()
	calls := func(g *guest, addr, want string) {
		t.Helper()
		client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: roots},
			DialContext: func(context.Context, string, string) (c net.Conn, err error) {
				err = g.ns.Do(func() (err error) {
					c, err = net.DialTimeout("tcp", net.JoinHostPort(addr, "443"), patience)
					return err
				})
				return c, err
			}}}
		comesToSay(t, "a call at "+addr, want, func() string {
			req, _ := sigv4test.Post("https://"+host+"/", "Action=DescribeVpcs&Version=2016-11-15", key.ID, key.Secret)
			res, err := client.Do(req)
			if err != nil {
				return err.Error()
			}
			defer res.Body.Close()
			body, _ := io.ReadAll(res.Body)
			return string(body)
		})
	}
	near, _ := v.launchDual(0, "")
	far, _ := v.launchDual(1, "")
	for _, name := range []string{host, own} {
		far.resolves("10.0.0.2", name, dns.TypeA, ipv4)
		far.resolves("10.0.0.2", name, dns.TypeAAAA, ipv6)
	}
	near.blocked(port80(ipv4)) // the endpoint's group admits nothing yet
	r.admit(group, 80, "Groups.1.GroupId="+v.group)
	comesToSay(t, "the CA", "CERTIFICATE", func() string {
		pem, _ := near.get("GET", "http://"+ipv4+"/.well-known/eucad/ca.pem")
		roots.AppendCertsFromPEM([]byte(pem))
		return pem
	})
	calls(near, ipv6, failed)
	r.admit(group, 443, "Groups.1.GroupId="+v.group)
	for _, g := range []*guest{near, far} {
		calls(g, ipv4, v.id)
		calls(g, ipv6, v.id)
	}

	// Network ACLs apply in both directions, and so do the sender's groups.
	acl := r.ec2("networkAclId", "DescribeNetworkAcls Filter.1.Name=vpc-id Filter.1.Value.1=%s", v.id)
	for _, entry := range []string{
		"Egress=true CidrBlock=10.0.1.0/24", "Egress=false CidrBlock=10.0.0.0/24", // on the way there
		"Egress=true CidrBlock=10.0.0.0/24", "Egress=false CidrBlock=10.0.1.0/24",
	} {
		r.ec2("", "CreateNetworkAclEntry NetworkAclId=%s RuleNumber=50 Protocol=-1 RuleAction=deny %s", acl, entry)
		calls(far, ipv4, failed)
		r.ec2("", "DeleteNetworkAclEntry NetworkAclId=%s RuleNumber=50 %s", acl, strings.Fields(entry)[0])
		calls(far, ipv4, v.id)
	}
	r.ec2("", "RevokeSecurityGroupEgress GroupId=%s IpPermissions.1.IpProtocol=-1 "+
		"IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0", v.group)
	calls(far, ipv4, failed)

	// A peered VPC resolves the endpoint's own name, and reaches it.
	peer := r.dualVpc(1)
	visitor, _ := peer.launchDual(1, "")
	pcx := r.ec2("vpcPeeringConnectionId", "CreateVpcPeeringConnection VpcId=%s PeerVpcId=%s", v.id, peer.id)
	r.ec2("", "AcceptVpcPeeringConnection VpcPeeringConnectionId=%s", pcx)
	r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=10.1.0.0/16 VpcPeeringConnectionId=%s", v.table, pcx)
	r.ec2("", "CreateRoute RouteTableId=%s DestinationCidrBlock=10.0.0.0/16 VpcPeeringConnectionId=%s", peer.table, pcx)
	visitor.resolves("10.1.0.2", own, dns.TypeA, ipv4)
	calls(visitor, ipv4, failed)
	r.admit(group, 443, "IpRanges.1.CidrIp=10.1.0.0/16")
	calls(visitor, ipv4, v.id)

	r.ec2("", `ModifyVpcEndpoint VpcEndpointId=%s PolicyDocument={"Statement":{"Effect":"Allow","Principal":"*",`+
		`"Action":"ec2:DescribeSubnets","Resource":"*"}}`, endpoint)
	calls(visitor, ipv4, "UnauthorizedOperation")
	r.ec2("", "DeleteVpcEndpoints VpcEndpointId.1=%s", endpoint)
	calls(visitor, ipv4, "dial tcp")
}
