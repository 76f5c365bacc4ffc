package lambda

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/lambda/lambdatest"
	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/command"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// eucad runs a command line, and compares its output and error with patterns. One that starts with ! must not match.
// No command may show a companion account. Only one test may call it, because command lines share their flags.
func (s *site) eucad(line string, patterns ...string) {
	s.t.Helper()
	var out strings.Builder
	args := append([]string{"eucad", "--dir", filepath.Dir(s.StoreFile())}, strings.Fields(line)...)
	ctx, cancel := context.WithTimeout(admin.InProcess(s.t.Context(), s.FrontEnd().Admin()), time.Minute)
	defer cancel()
	if err := command.Run(ctx, args, &out, command.Program{SimulatorOnly: true}); err != nil {
		fmt.Fprintln(&out, "error:", err)
	}
	for _, pattern := range append(patterns, `!\+services`) {
		pattern, absent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile("(?m)"+pattern).MatchString(out.String()) == absent {
			s.t.Errorf("eucad %s: the match of %s is %v:\n%s", line, pattern, absent, &out)
		}
	}
}

func fetch[T any](s *site, adminPath string) (answer T) {
	s.t.Helper()
	s.Must(admin.NewLocalClient(s.FrontEnd().Admin()).Call(s.t.Context(), "GET", adminPath, &answer))
	return answer
}

// guestOf calls a function that returns its guest's ID, and returns that guest.
func (s *site) guestOf(function string) (i cloud.Instance) {
	s.t.Helper()
	id := s.invoke(function, "{}").OK().Body
	time.Sleep(2 * time.Second) // until its function is stored, and the next spare runs
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	}))
	return i
}

// removeNode takes the steps of eucad node remove, which itself needs a cloud that hosts can join.
func (s *site) removeNode(of cloud.Instance) {
	s.t.Helper()
	s.operator("DELETE", "/nodes/"+of.Node+"/service-guests", nil)
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.Nodes.Delete(ctx, tx, cloud.Node{Name: of.Node})
	}))
	s.eucad("instances --account first --state terminated", "^"+of.ID)
}

func TestOperatorAndServiceGuests(t *testing.T) {
	inSite(t, func(s *site) {
		var busy time.Duration
		s.run("resize", func(c lambdatest.Call) ([]byte, error) {
			time.Sleep(busy)
			return whereItRuns(c)
		})
		s.eucad("explain resize", "has 0 running guests", "No node can take another guest")
		for n := range 5 {
			s.addNode(fmt.Sprint("n", n), 4)
		}
		s.eucad("explain arn:aws:lambda:test-1:"+s.Root.Account+":function:resize", "A guest starts with its next call")
		g := s.guestOf("resize")
		testViews(s, g)

		s.eucad("node drain --dry-run "+g.Node, g.ID+" +first .*service guest")
		busy = 2 * time.Second
		drained := make(chan struct{})
		time.AfterFunc(time.Second/2, func() { // during the call, which must finish
			defer close(drained)
			s.eucad("node drain "+g.Node, "is empty")
		})
		if again := s.guestOf("resize"); again.ID != g.ID {
			s.t.Errorf("the call ran in %s, want %s", again.ID, g.ID)
		}
		<-drained
		s.eucad("explain resize", g.ID+` \(lambda/resize:\$LATEST\) is terminated.*\n.*its node is drained`)

		s.removeNode(s.guestOf("resize"))

		g = s.guestOf("resize")
		s.Must(s.Host(g.Node).Kill())
		time.Sleep(time.Minute)
		s.eucad("status --all", "!"+g.ID)
		if losses := fetch[[]admin.Loss](s, "/nodes/"+g.Node+"/losses"); len(losses) > 0 {
			s.t.Errorf("losses = %v, want none", losses)
		}
		s.removeNode(g)

		g = s.guestOf("resize")
		if done, err := s.Host(g.Node).Agent().ShutDownGuests(s.t.Context()); err != nil || done.Clean != nil ||
			done.Forced != nil {
			s.t.Errorf("the host's shutdown = %+v, %v, want no tenant's guest", done, err)
		}
		s.eucad("account delete --now --yes first", "is gone")
		s.eucad("instances --all-accounts", "!^i-")
		s.eucad("usage", "!"+g.AccountID)
	}, func(o *sim.Options) { o.Lossy = true })
}

// testViews looks at a cloud whose function resize has the guest g, and a spare.
func testViews(s *site, g cloud.Instance) {
	s.eucad("status", "^Instances +none", "^Service guests +2 running", "!"+g.ID)
	s.eucad("instances --account first", "^"+g.ID+` +first +service .* lambda/resize:\$LATEST`, " lambda/spare ")
	s.eucad("instances --account second", "!^i-")
	page := fetch[admin.InstancePage](s, "/instance-page?account=first&skip=1&limit=5")
	if page.Total != 2 || len(page.Instances) != 1 || page.Instances[0].AccountID != s.Root.Account {
		s.t.Errorf("the console's second page of the tenant's instances = %+v", page)
	}
	s.eucad("explain "+g.ID, `of account first \(`+s.Root.Account, "service guest for arn:.*:resize:", "!Session Manager")
	s.eucad("explain function/resize", "has 1 running guest$", g.ID+".* is running on node "+g.Node, `\(lambda/spare\)`)
	s.Hold() // or the simulated node, which has no disk to fill, would report again
	s.Must(s.FrontEnd().Control.ReportFrom(s.t.Context(), g.Node,
		[]plan.Status{{ID: g.ID, State: hyper.Running, Boot: 1, Paused: cloud.PausedDiskFull}}))
	s.eucad("explain resize", g.ID+` is paused \(disk-full\)`)
	s.Release()
	s.eucad("instance migrate "+g.ID, "error: .*service guest")
	s.eucad("account limit first service-vcpus=2", `^service-vcpus +2 +2 `)
	s.eucad("explain resize", "2 vCPUs, which is the quota")
	s.eucad("account limit first service-vcpus=8")

	s.Must(s.FrontEnd().Books.TakeTraffic(s.t.Context(), g.Node, g.Zone, plan.Traffic{Life: "test", Number: 1,
		Bytes: map[string]map[string]uint64{g.ID: {fabric.TrafficKinds[0]: 1 << 30}}}))
	s.eucad("usage --account first --json", "traffic")
	for _, line := range []string{"account list", "account domain list", "usage", "sla", "metrics", "events", "top",
		"volume list", "instances --all-accounts --json"} {
		s.eucad(line, "!^error", "!"+g.AccountID)
	}

	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.PutPack(ctx, tx, cloud.Pack{Name: "python3.13", Built: tx.Now(), Image: cloud.PackFile{Hash: "a"}})
	}))
	s.eucad("pack list", `^python3\.13 .* 1 +0 +2$`)
	s.eucad("pack remove --yes python3.13", "error: .*used by 1 function")
	s.eucad("pack remove --yes --force python3.13", "^removed")
}
