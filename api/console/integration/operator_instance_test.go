package integration

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/hyper"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// tenantInstance runs an instance of Root on the node n1, and returns its ID and its page for operators.
func tenantInstance(t *testing.T, s *consoletest.Site) (id, path string) {
	addNode(t, s, "n1")
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "tiny", 1)
	s.Must(err)
	id = s.RunningInstance(image.ID)
	return id, "/operator/instances/" + id
}

func TestOperatorOpensTenantsInstance(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	id, path := tenantInstance(t, s)
	s.Root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "team", "Tag.1.Value", "blue").OK()
	s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", id, "DisableApiTermination.Value", "true").OK()
	address := s.Root.Query("ec2:DescribeInstances").OK().Field("ipAddress")

	for _, tenant := range []*consoletest.Browser{s.Login(s.Root), s.Login(s.Other)} {
		for _, below := range []string{"", "/output", "/migrate", "/stop", "/terminate"} {
			tenant.Get(path + below).Is(http.StatusForbidden).Lacks(hostile)
			tenant.Post(path+below, url.Values{"force": {"true"}}).Is(http.StatusForbidden)
		}
	}
	s.Login(s.Other).Get("/instances/" + id).Is(http.StatusNotFound).Lacks(hostile)

	b := s.Operator()
	b.Get("/operator/instances?q=blue+"+address).Has(id+" first", "running", "% of 1 vCPU", "256 MiB of 512 MiB", "n1")
	b.Get("/operator/instances?account=second").Lacks(id)
	b.Get("/instances/"+id).Has(hostile, "Node n1")
	b.Get("/instances/i-0123456789abcdef0").Is(http.StatusNotFound)
	p := b.Get("/operator/nodes").Has("256 MiB of 8 GiB").Click("n1").Has("Memory in use 256 MiB of 8 GiB guests only").
		Click(hostile).Has(address, "team blue", "vol-", "placed on n1", "Last hour")
	p.Click("Console output").Is(http.StatusOK)
	b.Get("/operator/audit").Has("GetConsole " + id + " Operator")

	s.Host("n1").CutFrontEnd(true)
	b.Get("/operator/nodes/n1").Has("CPU load Not known", "1 vCPU 512 MiB").Lacks("% of")
	s.Host("n1").CutFrontEnd(false)

	p.Click("Stop").Press("Stop")
	s.AwaitAnswer("<name>stopped<", "ec2:DescribeInstances")
	b.Get(path).Disabled("Migrate").Click("Terminate").Press("Terminate").Refused("Force", "protection").
		Check("Force", true).Press("Terminate")
	s.AwaitAnswer("<name>terminated<", "ec2:DescribeInstances")
	b.Get(path).Has("Terminated by the operator")
}

func TestMigrateInstance(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	id, path := tenantInstance(t, s)
	b := s.Operator()
	migrate := func(to string) *consoletest.Page { return b.Post(path+"/migrate", url.Values{"to": {to}}) }
	// runsOnlyOn waits until the other nodes have removed their copies, and checks that the guest was not restarted.
	runsOnlyOn := func(node string) {
		t.Helper()
		tier.WaitUntil(t, "the removal of copies", func() bool {
			var copies []cloud.Stray
			s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
				copies, err = ec2.StraysOfInstance(ctx, rx, id)
				return err
			}))
			return len(copies) == 0
		})
		tier.WaitUntil(t, "the guest to run in its first boot on "+node, func() bool { // it resumes after the handover
			guests, err := s.Host(node).Driver.List(t.Context())
			s.Must(err)
			return len(guests) == 1 && guests[0].State == hyper.Running && guests[0].Boot == 1
		})
	}

	b.Get(path).Click("Migrate").Has("has no other node")
	exact := cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1}
	_, err := s.AddHosts(t.Context(),
		sim.HostOptions{Node: sim.Node("small", "test-1a", cloud.Capacity{CPUs: 8, MemoryMiB: 256, DiskGiB: 9}, exact)},
		sim.HostOptions{Node: sim.Node("far", "test-1b", cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 9}, exact)})
	s.Must(err)
	addNode(t, s, "n2")
	s.Admin(http.MethodPost, "/nodes/n2/cordon")
	for to, why := range map[string]string{"": "no other node can run it", "n1": "already on n1", "n2": "cordoned",
		"small": "memory", "far": "zone", "missing": "There is no node"} {
		migrate(to).Refused("Destination", why)
	}
	s.Admin(http.MethodPost, "/nodes/n2/uncordon")

	for range 2 { // the same failure is reported again
		s.Host("n2").Driver.FailStarts(1, fmt.Errorf("%w: another CPU", hyper.ErrInvalid))
		migrate("n2").Is(http.StatusOK)
		await(t, s, b, path, "Migration failed").Has("could not be live-migrated to n2", "another CPU", "Node n1")
		runsOnlyOn("n1")
	}

	s.Hold()
	b.Get(path).Click("Migrate").Press("Migrate").Has("is live-migrating from n1 to n2").Disabled("Migrate")
	migrate("n2").Has("already migrating")
	b.Get("/operator/instances").Has("migrating to n2")
	s.Release()
	for _, step := range [][2]string{{"n2", "n1"}, {"n1", "n2"}, {"n2", ""}} {
		await(t, s, b, path, "Migration completed").Has("to "+step[0]+" by live migration.", "Node "+step[0])
		if runsOnlyOn(step[0]); step[1] != "" {
			migrate(step[1]).Is(http.StatusOK)
		}
	}
	b.Get("/operator/audit?action=MigrateInstance&changes=true").Has("1–5 of 5", id+" Operator web-console")
	b.Get("/operator/audit?action=MigrateInstance&failed=true").Has("1–7 of 7")
	if text := s.Login(s.Root).Get("/instances/" + id).Text("main"); strings.Contains(text, "to n2") {
		t.Errorf("the tenant sees nodes: %s", text)
	}

	s.Hold()
	migrate("n1").Has("is live-migrating")
	s.Root.Query("ec2:StopInstances", "InstanceId.1", id, "Force", "true").OK()
	s.Release()
	s.AwaitAnswer("<name>stopped<", "ec2:DescribeInstances")
	b.Get(path).Lacks("is live-migrating")
	migrate("").Has("it is not running")
}

func TestEventsAndAuditNameResources(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	id, _ := tenantInstance(t, s)
	b, tenant := s.Operator(), s.Login(s.Root)
	s.Root.Query("iam:CreateUser", "UserName", "ann").OK()
	s.Root.JSON("ssm:PutParameter", `{"Name": "/shop/port", "Type": "String", "Value": "80"}`).OK()
	b.Get("/operator").Has("IAM user ann", "parameter /shop/port").Lacks("iam_entity", "AIDA")
	tenant.Get("/secrets/create").Fill("Name", "shop-db").Fill("Value", "x").Press("Create").Press("Show AWSCURRENT")
	b.Get("/operator").Has("secret shop-db ", "secret version shop-db ").Lacks("secretsmanager_")

	tenant.Get("/volumes")
	s.Root.Query("iam:GetUser", "UserName", "ann").OK()
	b.Get("/operator/audit").Has("RunInstances "+id, "GetUser ann", "GetSecretValue shop-db").
		Lacks("DescribeVolumes", "AIDA").
		Check("Include the console's reads", true).Press("Search").Has("DescribeVolumes")
	b.Get("/operator/audit?action=DescribeVolumes").Has("DescribeVolumes")
}
