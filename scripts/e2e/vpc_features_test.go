package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"eucad/net/link"
	"eucad/scripts/tier"
)

const (
	outsideIP = "203.0.113.1"

	// configureIPv6 is user data that stands in for a DHCPv6 client, which the test guest lacks. Its DHCPv4 script
	// also flushes the link-local address, so IPv6 is restarted to solicit a router.
	configureIPv6 = `#!/bin/sh
for off in 1 0; do sysctl net.ipv6.conf.eth0.disable_ipv6=$off; done
ip address add $(imds meta-data/ipv6)/128 dev eth0
`
)

// TestVPCFeatures uses resource-name DNS records, an IPv6-only subnet, delegated prefixes, DNS64 with NAT64 and
// interface endpoints from real guests on two hosts.
func TestVPCFeatures(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	l := newLab(t, `
host outside -        pub=203.0.113.1/25
host front   eucad-1a pub=203.0.113.2/25 lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head `+
		`--public-range 203.0.113.64/26 --public-interface pub --guests-reach 203.0.113.1/32
host node    eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774
`)
	serveInternet(l)
	v := newFeatureVPC(l)
	v.resourceNames()
	v.ipv6Only()
	v.prefixes()
	v.nat64()
	v.interfaceEndpoints()
}

// A featureVPC has a dual-stack guest with a public address, and an IPv6-only guest on another host.
type featureVPC struct {
	*machine                    // the front end
	id, group, publicSubnet     string
	ipv6Subnet, ipv6Routes      string
	dual, only                  guest
	dualIPv6, onlyIPv6, scratch string
}

func newFeatureVPC(l *lab) *featureVPC {
	v := &featureVPC{machine: l.front("front"), scratch: l.dir}
	image := v.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, _ := v.access(l.dir)

	v.id = v.ec2("create-vpc", "--cidr-block", "10.0.0.0/16", "--amazon-provided-ipv6-cidr-block",
		"--query", "Vpc.VpcId")
	v.ec2("modify-vpc-attribute", "--vpc-id", v.id, "--enable-dns-hostnames")
	block := netip.MustParsePrefix(v.ec2("describe-vpcs", "--vpc-ids", v.id,
		"--query", "Vpcs[0].Ipv6CidrBlockAssociationSet[0].Ipv6CidrBlock"))
	subnet := func(n byte, more ...string) (id, routes string) {
		base := block.Addr().As16()
		base[7] = n
		id = v.ec2(append([]string{"create-subnet", "--vpc-id", v.id, "--query", "Subnet.SubnetId",
			"--ipv6-cidr-block", netip.PrefixFrom(netip.AddrFrom16(base), 64).String()}, more...)...)
		routes = v.ec2("create-route-table", "--vpc-id", v.id, "--query", "RouteTable.RouteTableId")
		v.ec2("associate-route-table", "--subnet-id", id, "--route-table-id", routes)
		return id, routes
	}
	var publicRoutes string
	v.publicSubnet, publicRoutes = subnet(0, "--cidr-block", "10.0.0.0/24")
	v.ipv6Subnet, v.ipv6Routes = subnet(1, "--ipv6-native")
	gateway := v.ec2("create-internet-gateway", "--query", "InternetGateway.InternetGatewayId")
	v.ec2("attach-internet-gateway", "--vpc-id", v.id, "--internet-gateway-id", gateway)
	v.ec2("create-route", "--route-table-id", publicRoutes, "--destination-cidr-block", "0.0.0.0/0",
		"--gateway-id", gateway)

	// The default security group allows all traffic between its members.
	v.group = v.ec2("describe-security-groups", "--filters", "Name=vpc-id,Values="+v.id,
		"--query", "SecurityGroups[0].GroupId")
	v.ec2("authorize-security-group-ingress", "--group-id", v.group, "--protocol", "tcp", "--port", "22",
		"--cidr", "0.0.0.0/0")

	launch := func(notOn string, more ...string) (id, ipv6 string) {
		v.ok("eucad", "node", "cordon", notOn)
		defer v.ok("eucad", "node", "uncordon", notOn)
		id = v.ec2(append([]string{"run-instances", "--image-id", image, "--instance-type", "t2.nano",
			"--key-name", "mine", "--user-data", configureIPv6, "--query", "Instances[0].InstanceId"}, more...)...)
		v.await("running", id)
		return id, v.ec2("describe-instances", "--instance-ids", id,
			"--query", "Reservations[0].Instances[0].NetworkInterfaces[0].Ipv6Addresses[0].Ipv6Address")
	}
	var dual, only string
	dual, v.dualIPv6 = launch("front", "--subnet-id", v.publicSubnet, "--associate-public-ip-address",
		"--ipv6-address-count", "1",
		"--private-dns-name-options", "HostnameType=resource-name,EnableResourceNameDnsARecord=true")
	only, v.onlyIPv6 = launch("node", "--subnet-id", v.ipv6Subnet)
	v.dual, v.only = v.guest(dual, key), v.guest(only, key)
	v.t.Cleanup(func() {
		if v.t.Failed() {
			for _, id := range []string{dual, only} {
				v.t.Log(v.aws("--output", "text", "ec2", "get-console-output", "--instance-id", id))
			}
		}
	})
	v.dual.up()
	return v
}

// onDual runs a command in the dual-stack guest.
func (v *featureVPC) onDual(command string) (string, error) {
	return v.dual.ssh(v.dual.public, command)
}

// onIPv6Only runs a command in the IPv6-only guest, which it reaches through the other one.
func (v *featureVPC) onIPv6Only(command string) (string, error) {
	return v.only.ssh(v.onlyIPv6, command, "-o", "ProxyCommand="+v.sshToDual()+" nc -w 30 %h %p")
}

// sshToDual returns the start of a shell command that logs in to the dual-stack guest.
func (v *featureVPC) sshToDual() string {
	return "ssh -i " + v.dual.key + " -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR " +
		"root@" + v.dual.public
}

// prints waits until a command succeeds and its output contains want.
func (v *featureVPC) prints(run func(string) (string, error), command, want string) {
	v.t.Helper()
	v.eventually(command+" prints "+want, func() error {
		if out, err := run(command); err != nil || !strings.Contains(out, want) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

func (v *featureVPC) resourceNames() {
	name := v.dual.id + ".eucad-1.compute.internal"
	v.prints(v.onDual, "hostname", v.dual.id)
	v.prints(v.onDual, "nslookup -type=a "+name, "Address: "+v.dual.private)
	if out := v.dual.sh("nslookup -type=aaaa " + name + " || true"); strings.Contains(out, v.dualIPv6) {
		v.t.Errorf("the AAAA record exists before it is enabled:\n%s", out)
	}
	v.ec2("modify-private-dns-name-options", "--instance-id", v.dual.id, "--enable-resource-name-dns-aaaa-record")
	v.prints(v.onDual, "nslookup -type=aaaa "+name, "Address: "+v.dualIPv6)
	// The short name needs the search domain from DHCP.
	v.prints(v.onDual, "ping -c 1 -W 2 "+v.only.id, "bytes from "+v.onlyIPv6)
}

func (v *featureVPC) ipv6Only() {
	v.prints(v.onIPv6Only, "hostname", v.only.id)
	v.prints(v.onIPv6Only, "ip -4 address show eth0", "inet 169.254.")
	v.prints(v.onIPv6Only, "timeout 60 wget -qO- http://[fd00:ec2::254]/latest/meta-data/instance-id", v.only.id)
	v.prints(v.onIPv6Only, "nslookup -type=aaaa "+v.dual.id+".eucad-1.compute.internal fd00:ec2::253",
		"Address: "+v.dualIPv6)
	v.prints(v.onIPv6Only, "ping -c 1 -W 1 "+v.dual.private+" 2>&1 || true", "Network is unreachable")
}

func (v *featureVPC) prefixes() {
	nic := v.ec2("describe-instances", "--instance-ids", v.dual.id,
		"--query", "Reservations[0].Instances[0].NetworkInterfaces[0].NetworkInterfaceId")
	prefix4 := v.ec2("assign-private-ip-addresses", "--network-interface-id", nic, "--ipv4-prefix-count", "1",
		"--query", "AssignedIpv4Prefixes[0].Ipv4Prefix")
	prefix6 := v.ec2("assign-ipv6-addresses", "--network-interface-id", nic, "--ipv6-prefix-count", "1",
		"--query", "AssignedIpv6Prefixes[0]")
	const metadata = "imds meta-data/network/interfaces/macs/$(imds meta-data/mac)/"
	v.prints(v.onDual, metadata+"ipv4-prefix", prefix4)
	v.prints(v.onDual, metadata+"ipv6-prefix", prefix6)

	ip4 := netip.MustParsePrefix(prefix4).Addr().Next().String()
	ip6 := netip.MustParsePrefix(prefix6).Addr().Next().String()
	v.dual.sh("ip address add " + ip4 + "/32 dev eth0 && ip address add " + ip6 + "/128 dev eth0")
	v.prints(v.onIPv6Only, "ping -c 1 -W 2 "+ip6, "bytes from "+ip6)
	v.prints(v.onDual, "ping -c 1 -W 2 -I "+ip6+" "+v.onlyIPv6, "bytes from "+v.onlyIPv6)

	// IPv4 needs a peer: the other guest gets a second interface, in the dual-stack subnet.
	second, peer, _ := strings.Cut(v.ec2("create-network-interface", "--subnet-id", v.publicSubnet,
		"--query", "NetworkInterface.[NetworkInterfaceId,PrivateIpAddress]"), "\t")
	attachment := v.ec2("attach-network-interface", "--network-interface-id", second, "--instance-id", v.only.id,
		"--device-index", "1", "--query", "AttachmentId")
	v.prints(v.onDual, "ping -c 1 -W 2 -I "+ip4+" "+peer, "bytes from "+peer)
	v.prints(v.onIPv6Only, "ping -c 1 -W 2 -I "+peer+" "+ip4, "bytes from "+ip4)

	v.ec2("unassign-private-ip-addresses", "--network-interface-id", nic, "--ipv4-prefixes", prefix4)
	v.prints(v.onDual, "ping -c 1 -W 1 -I "+ip4+" "+peer+" || true", "100% packet loss")
	v.prints(v.onDual, "ping -c 1 -W 2 -I "+v.dual.private+" "+peer, "bytes from "+peer)
	v.ec2("detach-network-interface", "--attachment-id", attachment)
}

// nat64 follows the steps in docs/use/private-networks.md.
func (v *featureVPC) nat64() {
	allocation, public, _ := strings.Cut(v.ec2("allocate-address", "--query", "[AllocationId,PublicIp]"), "\t")
	gateway := v.ec2("create-nat-gateway", "--subnet-id", v.publicSubnet, "--allocation-id", allocation,
		"--query", "NatGateway.NatGatewayId")
	v.says("available", "describe-nat-gateways", "--query", "NatGateways[0].State")
	v.ec2("create-route", "--route-table-id", v.ipv6Routes, "--destination-ipv6-cidr-block", "64:ff9b::/96",
		"--nat-gateway-id", gateway)
	v.ec2("modify-subnet-attribute", "--subnet-id", v.ipv6Subnet, "--enable-dns64")

	const translated = "64:ff9b::cb00:7101"
	v.prints(v.onIPv6Only, "nslookup -type=aaaa www.example.com fd00:ec2::253", "Address: "+translated)
	v.prints(v.onIPv6Only, "nslookup -type=aaaa www.example.com", "Address: "+translated)
	v.prints(v.onIPv6Only, "ping -c 1 -W 2 "+translated, "bytes from "+translated)
	v.prints(v.onIPv6Only, "nslookup -type=a www.example.com "+translated, "Address: "+outsideIP) // UDP
	v.prints(v.onIPv6Only, "timeout 60 wget -qO- http://["+translated+"]/client", public)
	v.prints(v.onIPv6Only, fmt.Sprintf("seq %d | head -c %[1]d >/tmp/sent && ", largeBody)+
		"timeout 60 wget -qO- --post-file /tmp/sent http://["+translated+"]/echo | cmp - /tmp/sent", "")
	v.prints(v.onIPv6Only, "timeout 60 wget -qO- http://www.example.com/client", public)
}

func (v *featureVPC) interfaceEndpoints() {
	for _, service := range []string{"ec2", "s3"} {
		v.ec2("create-vpc-endpoint", "--vpc-endpoint-type", "Interface", "--vpc-id", v.id, "--private-dns-enabled",
			"--service-name", "com.amazonaws.eucad-1."+service, "--subnet-ids", v.publicSubnet)
	}
	v.ec2("create-vpc-endpoint", "--vpc-endpoint-type", "Interface", "--vpc-id", v.id, "--ip-address-type", "ipv6",
		"--service-name", "com.amazonaws.eucad-1.sts", "--subnet-ids", v.ipv6Subnet)
	const getCA = "timeout 60 wget -qO- http://%s.eucad-1.amazonaws.com/.well-known/eucad/ca.pem"
	v.prints(v.onDual, fmt.Sprintf(getCA, "ec2"), "BEGIN CERTIFICATE")
	v.prints(v.onIPv6Only, fmt.Sprintf(getCA, "sts"), "BEGIN CERTIFICATE")
	v.prints(v.onDual, "nslookup -type=a s3.eucad-1.amazonaws.com", "Address: 10.0.0.")

	// The guest has no client that signs requests or verifies certificates. curl does both, with the guest as a
	// SOCKS proxy that resolves the names and opens the connections.
	v.ok("sh", "-ec", v.sshToDual()+" -fN -D 127.0.0.1:1080 </dev/null >/dev/null 2>&1")
	curl := func(args string) (string, error) {
		return v.try("bash", "-ec", "cd "+v.scratch+`
			sign() { echo --aws-sigv4 aws:amz:eucad-1:$1 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"; }
			s3="$(sign s3) -H x-amz-content-sha256:UNSIGNED-PAYLOAD"
			curl -sS --fail-with-body -m 60 --noproxy '' --socks5-hostname 127.0.0.1:1080 --cacert ca.pem `+args)
	}
	v.prints(curl, "-ko ca.pem https://ec2.eucad-1.amazonaws.com/.well-known/eucad/ca.pem && cat ca.pem", "CERTIFICATE")
	v.prints(curl, "$(sign ec2) -d Action=DescribeVpcs -d Version=2016-11-15 https://ec2.eucad-1.amazonaws.com/", v.id)
	v.ok("sh", "-c", fmt.Sprintf("head -c %d /dev/urandom >%s/object", largeBody, v.scratch))
	v.prints(curl, "$s3 -X PUT -d '<CreateBucketConfiguration><LocationConstraint>eucad-1</LocationConstraint>"+
		"</CreateBucketConfiguration>' https://s3.eucad-1.amazonaws.com/private", "")
	v.prints(curl, "$s3 -T object https://private.s3.eucad-1.amazonaws.com/object", "")
	v.prints(curl, "$s3 http://s3.eucad-1.amazonaws.com/private/object | cmp - object", "")
}

// largeBody is a size in bytes that fills many packets.
const largeBody = 256 << 10

// serveInternet runs IPv4-only web and DNS servers on the lab's host "outside", and makes the front end use that
// resolver. Every name resolves to the web server.
func serveInternet(l *lab) {
	l.t.Helper()
	var pid int
	text, err := os.ReadFile(filepath.Join(l.dir, "lab/hosts/outside/pid"))
	if err == nil {
		_, err = fmt.Sscan(string(text), &pid)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	outside, err := link.NSOf(pid)
	if err != nil {
		l.t.Fatal(err)
	}
	defer outside.Close()
	var web net.Listener
	var names net.PacketConn
	err = outside.Do(func() (err error) {
		if web, err = net.Listen("tcp4", outsideIP+":80"); err != nil {
			return err
		}
		l.t.Cleanup(func() { web.Close() })
		if names, err = net.ListenPacket("udp4", outsideIP+":53"); err != nil {
			return err
		}
		l.t.Cleanup(func() { names.Close() })
		return nil
	})
	if err != nil {
		l.t.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.HandleFunc("/client", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RemoteAddr) })
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the guest compares the response with what it sent
		w.Write(body)
	})
	go http.Serve(web, mux)
	go dns.ActivateAndServe(nil, names, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		answer := new(dns.Msg).SetReply(q)
		answer.RecursionAvailable = true
		if question := q.Question[0]; question.Qtype == dns.TypeA {
			answer.Answer = []dns.RR{&dns.A{A: net.ParseIP(outsideIP),
				Hdr: dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60}}}
		}
		w.WriteMsg(answer)
	}))

	// With systemd-resolved, /etc/resolv.conf is a link into /run, which is empty on a lab host.
	l.host("front").ok("sh", "-ec", `echo nameserver `+outsideIP+` >/run/lab-resolv.conf
		file=$(readlink -m /etc/resolv.conf)
		case $file in /run/*) install -D /dev/null "$file" ;; esac
		mount --bind /run/lab-resolv.conf "$file"`)
}
