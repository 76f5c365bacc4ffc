package e2e

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// A balancedGuest runs testdata/identify, and admits only the security group of its load balancers.
type balancedGuest struct {
	alb
	guest                    guest
	vpc, network, guestGroup string // network has the options that place a load balancer
	pem, certificate         string
	client                   netip.Addr // the host, as the VPC sees it
}

// TestBalancerProtocols follows settings of each kind of load balancer from the API to the bytes at a guest.
func TestBalancerProtocols(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	h := newHost(t)
	subnets, web := h.webNetwork()
	key, ssh := h.access(h.Dir)
	g := h.newGuest(h.importDirectBoot("--dir", h.dir), key, ssh)
	g.install("identify")
	client := g.sh("/bin/identify guest </dev/null >/dev/console 2>&1 & echo ${SSH_CONNECTION%% *}")
	h.text("ec2 authorize-security-group-ingress --protocol tcp --port 7-80 --group-id", ssh, "--source-group", web)
	b := balancedGuest{alb: h.newALB(subnets, web), guest: g, guestGroup: ssh, client: netip.MustParseAddr(client),
		vpc: h.text("ec2 describe-vpcs --query Vpcs[0].VpcId"), pem: filepath.Join(h.Dir, "web.pem"),
		network: " --subnets " + subnets + " --security-groups " + web}
	b.certificate = b.importCertificate(b.pem)

	b.application()
	b.networkTLS()
	b.failover(b.classic())
}

func (b balancedGuest) newGroup(options, target string) string {
	arn := b.text("elbv2 create-target-group --query TargetGroups[0].TargetGroupArn "+options, "--vpc-id", b.vpc)
	b.text("elbv2 register-targets --target-group-arn", arn, "--targets", "Id="+target)
	return arn
}

func (b balancedGuest) listenTLS(balancer, protocol, group string) {
	b.text("elbv2 create-listener --port 443 --protocol", protocol, "--load-balancer-arn", balancer,
		"--certificates", "CertificateArn="+b.certificate, "--default-actions", "Type=forward,TargetGroupArn="+group)
}

// awaitOutput waits until run succeeds, and its output contains want.
func (b balancedGuest) awaitOutput(want string, run func() (string, error)) {
	b.t.Helper()
	b.eventually(fmt.Sprintf("the output has %q", want), func() error {
		if out, err := run(); err != nil || !strings.Contains(out, want) {
			return fmt.Errorf("%v: %q", err, out)
		}
		return nil
	})
}

func (b balancedGuest) guestPrints(want, command string) {
	b.t.Helper()
	b.awaitOutput(want, func() (string, error) { return b.guest.ssh(b.guest.public, command) })
}

func (b balancedGuest) application() {
	b.listenTLS(b.arn, "HTTPS",
		b.newGroup("--name h2 --protocol HTTP --port 80 --protocol-version HTTP2 --target-type ip", b.guest.private))
	b.answers("HTTP/2.0", "--cacert", b.pem, "https://"+b.addr+"/version")
	b.answers("guest "+b.client.String(), "--cacert", b.pem, "https://"+b.addr)
}

// networkTLS expects the client's address both as the connection's source and in the PROXY header.
func (b balancedGuest) networkTLS() {
	arn := b.text("elbv2 create-load-balancer --name tls --type network --query LoadBalancers[0].LoadBalancerArn" +
		b.network)
	group := b.newGroup("--name proxied --protocol TCP --port 8", b.guest.id)
	b.text("elbv2 modify-target-group-attributes --attributes Key=proxy_protocol_v2.enabled,Value=true",
		"--target-group-arn", group)
	b.listenTLS(arn, "TLS", group)
	addr := b.text("ec2 describe-network-interfaces --query NetworkInterfaces[0].Association.PublicIp --filters",
		"Name=description,Values=ELB net/*")
	b.awaitOutput(fmt.Sprintf("guest %s\n\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c%s", b.client, b.client.AsSlice()),
		func() (string, error) {
			return b.try("timeout", "10", "openssl", "s_client", "-quiet", "-verify_return_error", "-CAfile", b.pem,
				addr+":443")
		})
}

// classic returns the name of an internal Classic Load Balancer, whose client is the guest itself.
func (b balancedGuest) classic() string {
	const named = " --load-balancer-name classic "
	name := b.text("elb create-load-balancer --scheme internal"+named+b.network, "--listeners",
		"Protocol=HTTP,LoadBalancerPort=80,InstancePort=80", "Protocol=TCP,LoadBalancerPort=88,InstancePort=8")
	b.text("elb create-load-balancer-policy" + named + "--policy-name proxy --policy-type-name ProxyProtocolPolicyType " +
		"--policy-attributes AttributeName=ProxyProtocol,AttributeValue=true")
	b.text("elb set-load-balancer-policies-for-backend-server" + named + "--instance-port 8 --policy-names proxy")
	b.text("elb register-instances-with-load-balancer"+named+"--instances", b.guest.id)
	b.guestPrints("guest "+b.guest.private, "wget -qO- http://"+name)
	b.guestPrints("PROXY TCP4 "+b.guest.private, "nc "+name+" 88")
	return name
}

// failover has a private name lead to standby until the guest admits the address that its health check reports.
func (b balancedGuest) failover(standby string) {
	check := b.text("route53 create-health-check --caller-reference guest --query HealthCheck.Id --health-check-config",
		"Type=HTTP,RequestInterval=10,FailureThreshold=1,IPAddress="+b.guest.public)
	zone := b.text("route53 create-hosted-zone --name corp.test --caller-reference corp --query HostedZone.Id --vpc",
		"VPCRegion=eucad-1,VPCId="+b.vpc)
	const record = "{Action=CREATE,ResourceRecordSet={Name=www.corp.test,Type=CNAME,TTL=1,SetIdentifier=%s," +
		"Failover=%[1]s,ResourceRecords=[{Value=%s}]%s}}"
	b.text("route53 change-resource-record-sets --hosted-zone-id", zone, "--change-batch",
		"Changes=["+fmt.Sprintf(record, "PRIMARY", "primary.corp.test", ",HealthCheckId="+check)+","+
			fmt.Sprintf(record, "SECONDARY", standby, "")+"]")
	b.guestPrints("guest "+b.guest.private, "wget -qO- http://www.corp.test")
	checker := b.text("route53 get-health-check-status --query HealthCheckObservations[0].IPAddress",
		"--health-check-id", check)
	b.text("ec2 authorize-security-group-ingress --protocol tcp --port 80 --group-id", b.guestGroup,
		"--cidr", checker+"/32")
	b.guestPrints("primary.corp.test", "nslookup -type=CNAME www.corp.test")
}
