package integration

import (
	"context"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/api/service/servicetest"
	"eucad/net/balancer"
	netsim "eucad/net/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
	"eucad/store/storetest"
)

const zoneA, zoneB = "test-1a", "test-1b"

// balancingSite is a cloud in virtual time with two zones. A host's name begins with the letter of its zone.
type balancingSite struct {
	*servicetest.Site
	t        *testing.T
	networks map[string]*netsim.Network // by host
	subnets  map[string]string          // by zone

	vpc, image          string
	lb, group, listener string // ARNs
}

// runBalancing calls test with a site that has these hosts, and checks the store afterwards.
func runBalancing(t *testing.T, hosts string, test func(*balancingSite), change ...func(*sim.Options)) {
	cryptotest.SetGlobalRandom(t, 1)
	dir := t.TempDir()
	database := storetest.URL(t, dir)
	synctest.Test(t, func(t *testing.T) {
		s := &balancingSite{t: t, networks: map[string]*netsim.Network{}, subnets: map[string]string{}}
		s.Site = servicetest.New(t, append(change, func(o *sim.Options) {
			o.Zones, o.Lossy, o.Config.Dir, o.Config.Database = []string{zoneA, zoneB}, true, dir, database
		})...)
		image, _, err := s.AddImage(t.Context(), s.Root.Account, "web", 1)
		s.Must(err)
		for _, zone := range []string{zoneA, zoneB} {
			r := s.call("ec2:DescribeSubnets Filter.1.Name=availability-zone Filter.1.Value.1=" + zone)
			s.subnets[zone], s.vpc, s.image = r.Field("subnetId"), r.Field("vpcId"), image.ID
		}
		for name := range strings.FieldsSeq(hosts) {
			s.addHost(name, func(*cloud.Node) {})
		}
		test(s)
		if problems, err := storetest.Check(t, s.StoreFile()); len(problems) > 0 || err != nil {
			t.Errorf("check: %+v, %v", problems, err)
		}
	})
}

func (s *balancingSite) addHost(name string, change func(*cloud.Node)) {
	row := sim.Node(name, "test-1"+name[:1], cloud.Capacity{CPUs: 16, MemoryMiB: 32 << 10, DiskGiB: 100},
		cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
	change(&row)
	s.networks[name] = netsim.New()
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: row, Network: s.networks[name],
		Keep: filepath.Join(filepath.Dir(s.StoreFile()), name)})
	s.Must(err)
	s.wait(0)
}

// wait lets d pass, and a moment for commits that is shorter than any loop's period.
func (s *balancingSite) wait(d time.Duration) {
	time.Sleep(d + 100*time.Millisecond)
	synctest.Wait()
}

// try sends "ACTION NAME=VALUE …".
func (s *balancingSite) try(request string) *servicetest.Response {
	s.t.Helper()
	defer s.wait(0)
	words := strings.Fields(strings.ReplaceAll(request, "=", " "))
	return s.Root.Query(words[0], words[1:]...)
}

func (s *balancingSite) call(request string) *servicetest.Response {
	s.t.Helper()
	return s.try(request).OK()
}

func (s *balancingSite) admin(method, path string, out any) {
	s.t.Helper()
	s.Must(admin.NewLocalClient(s.FrontEnd().Admin()).Call(s.t.Context(), method, path, out))
	s.wait(0)
}

// create makes a load balancer in both zones that forwards port 80 to an empty group.
func (s *balancingSite) create(kind balancer.Kind, more ...string) {
	s.t.Helper()
	protocol := " Port=80 Protocol=" +
		map[balancer.Kind]string{balancer.Application: "HTTP", balancer.Network: "TCP"}[kind]
	s.lb = s.call("elbv2:CreateLoadBalancer Name=web Type=" + string(kind) + " " + strings.Join(more, " ") +
		" SubnetMappings.member.1.SubnetId=" + s.subnets[zoneA] +
		" SubnetMappings.member.2.SubnetId=" + s.subnets[zoneB]).Field("LoadBalancerArn")
	s.group = s.call("elbv2:CreateTargetGroup Name=pool HealthCheckIntervalSeconds=10 HealthCheckTimeoutSeconds=5 VpcId=" +
		s.vpc + protocol).Field("TargetGroupArn")
	s.listener = s.call("elbv2:CreateListener LoadBalancerArn=" + s.lb + protocol +
		" DefaultActions.member.1.Type=forward DefaultActions.member.1.TargetGroupArn=" + s.group).Field("ListenerArn")
}

func (s *balancingSite) launch(zone, group string) string {
	s.t.Helper()
	defer s.wait(time.Second)
	return s.call("ec2:RunInstances MinCount=1 MaxCount=1 InstanceType=t2.nano ImageId=" + s.image +
		" SubnetId=" + s.subnets[zone] + " SecurityGroupId.1=" + group).Field("instanceId")
}

func (s *balancingSite) addTarget(zone, group string) string {
	s.t.Helper()
	id := s.launch(zone, group)
	s.call("elbv2:RegisterTargets TargetGroupArn=" + s.group + " Targets.member.1.Id=" + id)
	return id
}

func (s *balancingSite) securityGroup(name string) string {
	return s.call("ec2:CreateSecurityGroup GroupDescription=test GroupName=" + name).Field("groupId")
}

func (s *balancingSite) openGroup() string {
	id := s.securityGroup("open")
	s.call("ec2:AuthorizeSecurityGroupIngress IpProtocol=tcp FromPort=80 ToPort=80 CidrIp=0.0.0.0/0 GroupId=" + id)
	return id
}

func (s *balancingSite) explain() (e admin.BalancerExplanation) {
	s.t.Helper()
	s.admin("GET", "/balancers/explain?name="+url.QueryEscape(s.lb), &e)
	return e
}

func (s *balancingSite) nodes() (nodes []elb.Node) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		nodes, err = elb.NodesOf(ctx, rx, s.lb)
		return err
	}))
	slices.SortFunc(nodes, func(a, b elb.Node) int { return strings.Compare(a.Host, b.Host) })
	return nodes
}

// want compares the state of the load balancer, and the host and state of each node. A * marks those in DNS.
func (s *balancingSite) want(want string) {
	s.t.Helper()
	e := s.explain()
	got := string(e.State)
	for _, n := range s.nodes() {
		if got += " " + n.Host + ":" + n.State(); slices.Contains(e.Addrs, n.PublicIP) {
			got += "*"
		}
	}
	if got != want {
		s.t.Fatalf("got %q, want %q: %+v", got, want, e)
	}
}

func (s *balancingSite) wantHealth(target string, texts ...string) {
	s.t.Helper()
	s.call("elbv2:DescribeTargetHealth TargetGroupArn=" + s.group + " Targets.member.1.Id=" + target).OK(texts...)
}

// wantHolders compares the hosts whose networks have a public address.
func (s *balancingSite) wantHolders(ip netip.Addr, want ...string) {
	s.t.Helper()
	var got []string
	for _, h := range s.Hosts() {
		for _, r := range s.networks[h.Name].Config().Routers {
			for _, p := range r.Ports {
				if p.Public == ip {
					got = append(got, h.Name)
				}
			}
		}
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s is on %v, want %v", ip, got, want)
	}
}

// planned returns the only node that a host runs.
func (s *balancingSite) planned(host string) balancer.Node {
	s.t.Helper()
	nodes := s.Host(host).Balancers.Nodes()
	if len(nodes) != 1 {
		s.t.Fatalf("%s runs %d nodes, want 1", host, len(nodes))
	}
	return nodes[0]
}

func (s *balancingSite) cut(host string, cut bool) {
	s.Host(host).CutHead(cut)
	s.Host(host).CutFrontEnd(cut)
}

func (s *balancingSite) restart(down time.Duration) {
	s.Must(s.Stop())
	s.wait(down)
	s.Must(s.Start(s.t.Context()))
	s.wait(time.Second)
}

func (s *balancingSite) troubles() (text string) {
	for _, t := range s.FrontEnd().DB().Troubles().All() {
		text += t.What + ": " + t.Why + "\n"
	}
	return text
}

func (s *balancingSite) contains(text string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.t.Fatalf("%q lacks %q", text, part)
		}
	}
}

func (s *balancingSite) equal(what string, got, want any) {
	s.t.Helper()
	if got != want {
		s.t.Fatalf("%s = %v, want %v", what, got, want)
	}
}

// get returns the body of an answer of the admin API.
func (s *balancingSite) get(path string) string {
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return w.Body.String()
}
