package integration

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/sql/postgres/pgtest"
)

const hostile = consoletest.Hostile

func addNode(t *testing.T, s *consoletest.Site, name string) {
	t.Helper()
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(name, "test-1a",
		cloud.Capacity{CPUs: 8, MemoryMiB: 8 << 10, DiskGiB: 100}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	s.Must(err)
}

// await loads a page until it has a text.
func await(t *testing.T, s *consoletest.Site, b *consoletest.Browser, path, text string) *consoletest.Page {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		s.FrontEnd().Rescuer.Wake() // a restart would otherwise wait for its next pass
		if p := b.Get(path); strings.Contains(p.Text("main"), text) || ctx.Err() != nil {
			return p.Has(text)
		}
	}
}

func TestTenantsAreRefused(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	addNode(t, s, "n1")
	source, err := os.ReadFile("../operator/operator.go") // so that no new route is left out
	s.Must(err)
	routes := regexp.MustCompile(`"(/operator[^"]*)"`).FindAllStringSubmatch(string(source), -1)
	if len(routes) < 20 {
		t.Fatalf("found only %d routes", len(routes))
	}
	administrator := s.Root.AddUser("boss", servicetest.Policy(`"Effect":"Allow","Action":"*","Resource":"*"`))
	form := url.Values{"name": {"intruder"}, "confirmation": {"second"}, "limit": {"unlimited"}, "mode": {"stop"}}
	for _, b := range []*consoletest.Browser{s.Login(s.Root), s.Login(administrator)} {
		for _, route := range routes {
			path := strings.NewReplacer("{name}", "n1", "{id}", s.Other.Account).Replace(route[1])
			b.Get(path).Is(http.StatusForbidden).Lacks("second", "n1")
			b.Post(path, form).Is(http.StatusForbidden)
		}
	}
	if w := s.Browser().Send(http.MethodPost, "/operator/nodes/n1/cordon", nil); w.Header().Get("Location") != "/login" {
		t.Errorf("without a session: status %d, want a redirection to /login", w.Code)
	}
	operator := s.Operator()
	operator.Get("/operator/audit?text=admin.eucad").Has("1–1 of 1") // the login link
	operator.Get("/operator/nodes").Has("n1 test-1a in service")
	operator.Get("/operator/accounts").Has("second " + s.Other.Account + " active").Lacks("intruder")
}

func TestDrain(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Operator()
	addNode(t, s, "n1")
	image, _, err := s.AddImage(t.Context(), s.Other.Account, "tiny", 1)
	s.Must(err)
	id := s.Other.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t3.micro", "MinCount", "1",
		"MaxCount", "1").OK().Field("instanceId")
	s.Other.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "Name", "Tag.1.Value", hostile).OK()
	const n1 = "/operator/nodes/n1"
	await(t, s, b, n1, "running").Has(hostile+" "+id+" second t3.micro", "2 of 8", "1 GiB of 8 GiB").
		Press("Cordon").Has("cordoned").Press("Uncordon").Has("in service")

	// There is nowhere to go yet.
	form := b.Get(n1).Click("Drain").Has(id + " second running Live-migrated")
	form.Check("Stop", true).Changed().Has("running Stopped")
	form.Check("Only live-migrate", true).Press("Drain")
	await(t, s, b, n1, "1 resource cannot leave").Has("no other node can run it").Press("Uncordon")

	addNode(t, s, hostile)
	s.Hold()
	b.Get(n1).Click("Drain").Press("Drain")
	await(t, s, b, n1, "is live-migrating to").Has("0 of 1 done")
	b.Get("/operator/tasks").Has("move from n1 to " + hostile + " " + id + " second")
	b.Get("/operator").Has("Nodes in service 1 and 1 cordoned", "move from n1", "4 of 16") // on both nodes
	s.Release()
	await(t, s, b, n1, "The node is empty").Has(id + " second running Done was live-migrated to " + hostile).
		Press("Uncordon")

	second := b.Get("/operator/nodes").Click(hostile).Has(id)
	second.Click("Drain").Check("Restart on other nodes", true).Changed().Has("running Restarted").Press("Drain")
	await(t, s, b, second.URL, "was restarted on n1").Has("The node is empty")
	s.Other.Query("ec2:DescribeInstances", "InstanceId.1", id).OK("<name>running<")

	b.Get("/operator/service-levels").Has("second starts", "met").Fill("Judge", "Each day").Press("Show").Has("starts").
		Fill("From", "2001-01").Fill("To", "2002-01").Press("Show").Has("No service was recorded").
		Fill("To", hostile).Press("Show").Has("Invalid time")
	b.Get("/operator/service-levels?targets=/missing").Lacks("/missing")
}

func TestOverviewAndFindings(t *testing.T) {
	t.Parallel()
	var backups string
	s := consoletest.New(t, func(o *sim.Options) { backups = filepath.Join(o.Config.Dir, backup.Dir) })
	b := s.Operator()
	s.Root.Query("ec2:AllocateAddress").OK()
	before, after, alone := "No problems", "1 problem", "the only front end"
	if pgtest.Selected() { // the test's server has neither a standby nor fsync
		before, after, alone = "2 problems", "3 problems", "no standby front end"
	}
	await(t, s, b, "/operator", "The hosts were checked").Has("No nodes yet", "there is no full backup yet",
		"Public addresses 1 of", "first public address eipalloc-")
	b.Get("/operator/tasks").Has("No tasks are running")

	s.Must(os.MkdirAll(backups, 0o700))
	s.Must(os.WriteFile(filepath.Join(backups, time.Now().UTC().Format("eucad-20060102T150405Z.backup")), nil, 0o600))
	b.Get("/operator").Has("there is no full backup yet")
	recordFullBackup := func(made time.Time, more string) {
		s.Must(s.FrontEnd().DB().Write(t.Context(), func(tx store.Tx) error {
			return tx.PutSetting(t.Context(), "last-full-backup",
				`{"path": "/b", "key_copied": true, "made": "`+made.Format(time.RFC3339)+`"`+more+`}`)
		}))
	}
	recordFullBackup(time.Now().AddDate(0, 0, -3), "")
	b.Get("/operator").Has("there is no recent full backup", "3 days ago")
	recordFullBackup(time.Now(), `, "missing": true`)
	b.Get("/operator").Has("Unusable", "Critical", "is missing from its target")
	recordFullBackup(time.Now(), "")
	b.Get("/operator").Lacks("no recent full backup", "no full backup")

	b.Get("/operator/findings").Has(before, "Checked at", "single point of failure: "+alone).Press("Check again")
	s.FrontEnd().DB().Troubles().Set("disk", errors.New(hostile), "replace "+hostile)
	await(t, s, b, "/operator/findings", after).Has(hostile + " replace " + hostile)

	addNode(t, s, "n1")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n2", Zone: "test-1a", Lost: true})
	}))
	b.Get("/operator").Has("Critical", "Nodes in service 1 and 1 lost", "n2 the node is lost", "replace "+hostile)
	b.Get("/operator/findings").Has("n2 the node is lost")
}

func TestStorage(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Operator()
	s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "30").OK()
	b.Get("/operator").Has("Volume pool test-1a 30 GiB of 10 TiB", "Front end disk").Lacks("Volume pool test-1a:")
	s.Volumes.SetDown(errors.New(hostile))
	b.Get("/operator").Has("Volume pool test-1a Unknown", "Volume pool test-1a: "+hostile, "Front end disk")
}

func TestAccountsAndAudit(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Operator()
	form := b.Get("/operator/accounts").Click("Create account")
	for _, name := range []string{hostile, "second/suspend", "../nodes/n1/cordon", "..", ".", "second?x="} {
		form = form.Fill("Name", name).Press("Create").Refused("Name", "Invalid account name")
	}
	b.Post("/operator/nodes/..%2Faccounts%2Fsecond%2Fsuspend%3F/cordon", nil)
	s.Other.Query("ec2:DescribeVpcs").OK()
	created := form.Fill("Name", "create").Press("Create").Has("does not show it again")
	key, err := s.Key(t.Context(), regexp.MustCompile(`\d{12}`).FindString(created.Text("figcaption")))
	s.Must(err)
	created.Has("AWS_SECRET_ACCESS_KEY=" + key.Secret).Click("Open account").Has("active").Lacks(key.Secret)

	account := "/operator/accounts/" + s.Other.Account
	s.Other.Query("ec2:CreateKeyPair", "KeyName", hostile).OK()
	b.Get(account+"?q=key-pairs").Click("Edit").Fill("Limit", "-1").Press("Save").Refused("Limit", "non-negative").
		Fill("Limit", "1").Press("Save").Has("key-pairs 1 of 1")
	s.Other.Query("ec2:CreateKeyPair", "KeyName", "another").Fails("KeyPairLimitExceeded")
	b.Get(account).Click("Set all").Press("Save").Refused("All limits", "Choose").
		Check("Unlimited", true).Press("Save").Has("key-pairs 1 unlimited")

	suspended := b.Get(account).Click("Suspend").Press("Suspend").Has("Suspended second", "suspended")
	if s.Other.Query("ec2:DescribeVpcs").Code() == "" {
		t.Error("a suspended account can call the API")
	}
	suspended.Press("Resume").Has("Resumed second")
	s.Other.Query("ec2:DescribeVpcs").OK()

	search := b.Get("/operator/audit")
	search.Fill("Action", "Suspend*").Check("Only changes", true).Press("Search").
		Has("1–1 of 1", "Operator web-console 192.0.2.1 OK").Click("SuspendAccount").Has("Session", `"principalId"`)
	b.Get("/operator/audit?account=second&failed=true&action=Create*").Has("1–1 of 1", "KeyPairLimitExceeded")
	b.Post(account+"/resume", nil, "User-Agent", hostile)
	b.Get("/operator/audit?action=ResumeAccount&text=onclick").Click("ResumeAccount").Has("User agent " + hostile[:40])
	b.Get("/operator/audit?action=CreateKeyPair&changes=true").Click("CreateKeyPair").Has("<hostile onclick")
	b.Get("/operator/audit?text=" + url.QueryEscape(key.Secret)).Has("No calls match")
	search.Fill("Account", hostile).Press("Search").Has("There is no account")
	b.Get("/operator/audit/missing").Is(http.StatusNotFound)

	b.Get(account).Click("Close").Fill("Days until its deletion", "0").Press("Close account").Has("must be from 1").
		Fill("Days until its deletion", "7").Press("Close account").Has("closed, to be deleted on").
		Press("Resume").Lacks("to be deleted")
	b.Get(account).Click("Delete").Has("buckets with their objects", "key pair: 1").
		Fill("Account name", "first").Press("Delete").Refused("Account name", "not the name").
		Fill("Account name", "second").Press("Delete").Has("closed, to be deleted on").Click("Delete").
		Fill("Account name", "second").Check("Delete it now; this cannot be undone", true).Press("Delete").
		Has("The account second is being deleted.")
	await(t, s, b, account, "There is no account").Is(http.StatusNotFound)
}
