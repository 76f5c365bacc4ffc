package integration

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/scripts/tier"
)

//go:embed testdata/faults.yaml
var smallTemplate string

// nestedTemplate is the parameter NestedURL of a fixture.
const nestedTemplate = `
Parameters:
  Version: {Type: String}
  Vpc: {Type: String}
Resources:
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: nested
      VpcId: !Ref Vpc
      SecurityGroupIngress: [{IpProtocol: tcp, FromPort: !Ref Version, ToPort: 80, CidrIp: 10.0.0.0/8}]
`

// An operation is a step in the life of a fixture's stack.
type operation struct {
	action   string
	from, to int  // versions; 0 for none
	fails    bool // once all else is done
	status   string
}

// life has each kind of operation. Each begins with the version that the one before it leaves.
var life = []operation{
	{"CreateStack", 0, 1, true, "ROLLBACK_COMPLETE"},
	{"CreateStack", 0, 1, false, "CREATE_COMPLETE"},
	{"UpdateStack", 1, 2, true, "UPDATE_ROLLBACK_COMPLETE"},
	{"UpdateStack", 1, 2, false, "UPDATE_COMPLETE"},
	{"UpdateStack", 2, 3, true, "UPDATE_ROLLBACK_COMPLETE"},
	{"UpdateStack", 2, 3, false, "UPDATE_COMPLETE"},
	{"DeleteStack", 3, 0, false, "DELETE_COMPLETE"},
}

func (op operation) start(c *cfntest.Cloud, s *cfntest.Stack, f *fixture) {
	switch {
	case op.to == 0:
		s.Call(op.action).OK()
	case op.fails:
		s.Start(op.action, f.failing(c, op.to), f.args(c, op.to)...).OK()
	default:
		s.Start(op.action, f.text, f.args(c, op.to)...).OK()
	}
}

func (op operation) String() string {
	return fmt.Sprintf("%s from version %d to %d (%s)", op.action, op.from, op.to, op.status)
}

// eachFixture runs a test on the small template, and in the long tier on those of all types.
func eachFixture(t *testing.T, test func(*injector, *fixture)) {
	t.Parallel()
	all := []*fixture{newFixture(t, "small", smallTemplate)}
	if tier.Full() {
		all = append(all, typeFixtures(t)...)
	}
	for _, f := range all {
		t.Run(f.name, func(t *testing.T) { simulateFaults(t, func(in *injector) { test(in, f) }) })
	}
}

// TestKills kills the front end after every effect of every operation. On PostgreSQL, each restart is a takeover.
func TestKills(t *testing.T) {
	eachFixture(t, func(in *injector, f *fixture) { compareWithCleanRun(in, f, in.killAtEachEffect) })
}

// TestTransientFailures throttles every call of every operation, and then fails it with an internal error.
func TestTransientFailures(t *testing.T) {
	eachFixture(t, func(in *injector, f *fixture) {
		failing := func(err error) disturbance {
			return func(s *cfntest.Stack, start func()) {
				in.arm(failEachAttempt(err))
				start()
				s.Wait()
			}
		}
		compareWithCleanRun(in, f, failing(errThrottled), failing(errInternal))
	})
}

// A disturbance runs an operation to its end.
type disturbance func(s *cfntest.Stack, start func())

// compareWithCleanRun requires that each operation ends the same way with each disturbance as with none.
func compareWithCleanRun(in *injector, f *fixture, disturbances ...disturbance) {
	c := in.c
	empty, clean := c.Inventory(c.Root), map[operation]map[string]int{}
	for run := range len(disturbances) + 1 {
		s, faults := c.Stack("test"), 0
		for _, op := range life {
			c.T.Log("run", run, op)
			before := resourcesBefore(s, op)
			if run == 0 {
				op.start(c, s, f)
			} else {
				disturbances[run-1](s, func() { op.start(c, s, f) })
			}
			_, injected := in.arm(nil)
			faults += injected
			if s.Expect(op.status); op.fails {
				expectOnlySabotage(c, s)
			}
			expectConsistent(c, s, before, empty)
			if time.Sleep(settleTime); run == 0 {
				clean[op] = c.Inventory(c.Root).Census()
			} else {
				expectCensus(c, clean[op], func(string) bool { return true })
			}
		}
		if c.T.Log(faults, "faults"); run > 0 && faults < len(life) {
			c.T.Errorf("only %d faults were injected", faults)
		}
	}
}

// settleTime lets services finish what they do in the background, such as retiring a balancer's node.
const settleTime = 3 * time.Minute

func resourcesBefore(s *cfntest.Stack, op operation) map[string]cfntest.Resource {
	if op.action != "UpdateStack" {
		return nil
	}
	return s.Resources()
}

// expectConsistent checks what holds in a final status. It deletes a stack whose creation was rolled back.
func expectConsistent(c *cfntest.Cloud, s *cfntest.Stack, before map[string]cfntest.Resource, empty cfntest.Inventory) {
	c.T.Helper()
	switch status := s.Status(); status {
	case "ROLLBACK_COMPLETE":
		c.ExpectInventory(empty)
		s.Delete()
	case "DELETE_COMPLETE":
		c.ExpectInventory(empty)
	case "UPDATE_ROLLBACK_COMPLETE":
		expectSameIDs(c, "the rollback", before, s.ExpectInSync().Resources())
	case "CREATE_COMPLETE", "UPDATE_COMPLETE":
		s.ExpectInSync()
	default:
		s.Expect("a usable status")
	}
}

// expectCensus compares the counts whose names match.
func expectCensus(c *cfntest.Cloud, want map[string]int, match func(string) bool) {
	c.T.Helper()
	var differences []string
	for pause := time.Second; pause < 3*settleTime; pause *= 2 {
		got := c.Inventory(c.Root).Census()
		differences = nil
		for _, name := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
			if match(name) && got[name] != want[name] {
				differences = append(differences, fmt.Sprintf("%d of %s, want %d", got[name], name, want[name]))
			}
		}
		if differences == nil {
			return
		}
		time.Sleep(pause)
	}
	slices.Sort(differences)
	c.T.Errorf("the account differs from a clean run's: %s", strings.Join(slices.Compact(differences), "; "))
}

// isResourceKind leaves out lists and versions, which a rollback may add to.
func isResourceKind(name string) bool {
	return !strings.Contains(name, ".") && !strings.HasSuffix(name, "_version") && name != "secretsmanager_value"
}

// TestDenials repeats each operation once for each of its calls, and denies that call. After at most one retry by the
// user, the account must be as before the operation or as after it.
func TestDenials(t *testing.T) {
	eachFixture(t, func(in *injector, f *fixture) {
		d := &denials{injector: in, f: f, s: in.c.Stack("test"), empty: in.c.Inventory(in.c.Root)}
		for _, op := range life {
			d.sweep(op)
		}
	})
}

type denials struct {
	*injector
	f       *fixture
	s       *cfntest.Stack
	empty   cfntest.Inventory
	version int // that the stack has
}

func (d *denials) sweep(op operation) {
	const maxReads = 3 // of one action; the rest are mostly polls
	c, census := d.c, map[int]map[string]int{}
	d.reach(op.from)
	time.Sleep(settleTime)
	census[d.version] = c.Inventory(c.Root).Census()
	calls := d.run(op, nil)
	time.Sleep(settleTime)
	census[d.version] = c.Inventory(c.Root).Census()
	for _, denied := range slices.Sorted(maps.Keys(calls)) {
		for attempt := 1; attempt <= calls[denied] && (attempt <= maxReads || !isRead(denied)); attempt++ {
			d.reach(op.from)
			c.T.Logf("%s: deny call %d of %s", op, attempt, denied)
			d.run(op, func(action string, n int) error {
				if action == denied && n == attempt {
					return errDenied
				}
				return nil
			})
			if expectCensus(c, census[d.version], isResourceKind); c.T.Failed() {
				c.T.Fatalf("the events:\n%s", d.s.Events().LastOperation())
			}
		}
	}
}

// reach gives the stack a version.
func (d *denials) reach(version int) {
	if d.version > version {
		d.reach(3) // an earlier one may be protected from deletion
		d.s.Delete()
		d.c.ExpectInventory(d.empty)
		d.version = 0
	}
	for ; d.version < version; d.version++ {
		if args := d.f.args(d.c, d.version+1); d.version == 0 {
			d.s.Create(d.f.text, args...)
		} else {
			d.s.Update(d.f.text, args...)
		}
	}
}

// run runs an operation, retries as a user would, and returns the operation's calls.
func (d *denials) run(op operation, fail func(string, int) error) (calls map[string]int) {
	s := d.s
	before := resourcesBefore(s, op)
	d.arm(fail)
	op.start(d.c, s, d.f)
	status := s.Wait()
	calls, _ = d.arm(nil)
	switch status {
	case "ROLLBACK_FAILED", "DELETE_FAILED":
		s.Delete()
	case "UPDATE_ROLLBACK_FAILED":
		s.Call("ContinueUpdateRollback").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
	}
	if !op.fails && status == op.status || op.to == 0 {
		d.version = op.to
	}
	expectConsistent(d.c, s, before, d.empty)
	return calls
}
