package place

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/store/cloud"
)

// load returns a script without a time limit, so that a busy machine cannot change a result.
func load(t testing.TB, source string) *Script {
	t.Helper()
	s, err := Load(script(t, source), Deterministic())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var monday = time.Date(2026, 1, 5, 9, 30, 0, 0, time.UTC)

func instanceID(n int) string { return fmt.Sprintf("i-%017x", n) }

// A testCloud has nodes a, b, … with 8 CPUs and 8 GiB. A guest has 1 GiB for each CPU.
type testCloud struct {
	Fleet
	on   map[string][]Guest
	read []string
}

// newTestCloud numbers the guests from 1, oldest first.
func newTestCloud(nodes ...[]Guest) *testCloud {
	c, id := &testCloud{on: map[string][]Guest{}}, 0
	for i, guests := range nodes {
		n := &cloud.Node{Name: string(rune('a' + i)), Zone: "z", CPUs: 8, MemoryMiB: 8 << 10}
		var use cloud.Use
		for _, g := range guests {
			id++
			g.ID, g.MemoryMiB, g.Launched = instanceID(id), g.CPUs<<10, monday.Add(time.Duration(id-60)*time.Minute)
			c.on[n.Name] = append(c.on[n.Name], g)
			use.Instances, use.CPUs, use.MemoryMiB = use.Instances+1, use.CPUs+g.CPUs, use.MemoryMiB+g.MemoryMiB
			if g.Spot {
				use.Spot.Add(1, g.CPUs, g.MemoryMiB)
			}
		}
		c.Fleet = append(c.Fleet, NewCandidate(n, use, 0))
	}
	return c
}

func (c *testCloud) guests(node string) ([]Guest, error) {
	c.read = append(c.read, node)
	return c.on[node], nil
}

func (c *testCloud) need(cpus int) Need {
	return Need{Type: "m", Account: "111", CPUs: cpus, MemoryMiB: cpus << 10, Time: monday, Guests: c.guests,
		Victims: NewVictims(func(node string) (all []Victim, _ error) {
			for _, g := range c.on[node] {
				if g.Spot {
					all = append(all, Victim{g.ID, g.Account, g.Type, g.CPUs, g.MemoryMiB, g.Devices, nil, g.Launched, g.Tags})
				}
			}
			return all, nil
		})}
}

// place returns the node and the victims' numbers, or the code of the refusal, and the policy's failure.
func (c *testCloud) place(p Policy, need Need) (outcome, failed string) {
	choice, err := (*Group)(nil).Place(c.Fleet, p, need)
	if err != nil {
		return cloud.FaultCode(err), choice.Failure
	}
	for _, id := range choice.Preempted {
		outcome += " " + strings.TrimLeft(id, "i-0")
	}
	return choice.Node + outcome, choice.Failure
}

func spot(account string, cpus int) Guest { return Guest{Account: account, CPUs: cpus, Spot: true} }

// expectFailure checks the failure that a decision reports, and that the operator is told the same.
func expectFailure(t *testing.T, s *Script, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("failure = %q, want %q", got, want)
	}
	problems := s.Problems()
	if want == "" && len(problems)+s.Failures() > 0 ||
		want != "" && (len(problems) != 1 || s.Failures() != 1 || !strings.Contains(problems[0].Err.Error(), want)) {
		t.Errorf("%d failures, problems %v; want %q", s.Failures(), problems, want)
	}
}

func TestScriptAdmits(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ body, refusal, failure string }{
		{"return None", "", ""},
		{"return True", "", ""},
		{"return '%s %s %d %d' % (account.id, account.name, account.guaranteed_cpus, account.spot_cpus)",
			"111 alice 4 2", ""},
		{"return '%s %s %s %d' % (need.account, need.market, need.reserved, need.time.hour)", "111 on-demand False 9", ""},
		{"return 'x' * 100000", "xxx...", ""},
		{"return False", "no reason was given", ""},
		{"return [1]", "", "admit returned a list"},
		{"fail('no')", "", "line 2: fail: no"},
	} {
		s := load(t, "def admit(need, account):\n    "+tt.body)
		account := Account{ID: "111", Name: "alice", CPUs: 4, SpotCPUs: 2}
		_, err := Admit(s, Need{Account: "111", Time: monday}, account)
		if tt.refusal != "" {
			if cloud.FaultCode(err) != "OperationNotPermitted" || !strings.Contains(err.Error(), tt.refusal) ||
				len(err.Error()) > 2*maxText {
				t.Errorf("%s: %v, want the refusal %q", tt.body, err, tt.refusal)
			}
		} else if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code == cloud.Unavailable {
			expectFailure(t, s, f.Detail, tt.failure)
		} else if err != nil || tt.failure != "" {
			t.Errorf("%s: %v, want the failure %q", tt.body, err, tt.failure)
		}
	}
}

func TestScriptPreempts(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ body, want, failure string }{
		{"return nodes[1].name, [v.id for v in reversed(nodes[1].victims)]", "b 3", ""},
		{"return None", "InsufficientInstanceCapacity", ""},
		{"return 'b', [nodes[1].guests[2].id]", "a 2", "not a Spot instance on b"},
		{"return 'b', []", "a 2", "too few"},
		{"return 'c', []", "a 2", "not an eligible node"},
		{"return 'b'", "a 2", "must return a node's name and a list"},
		{"return 'b', range(1 << 30)", "a 2", "must return a node's name and a list"},
		{"return 'b', [1]", "a 2", "must return a node's name and a list"},
		{"fail(nodes[0].shortfall)", "a 2", "cpus = 2, devices = 0, instances = 0, memory_mib = 2048"},
	} {
		c := newTestCloud([]Guest{spot("x", 4), spot("x", 4)}, []Guest{spot("y", 2), spot("y", 2), {CPUs: 4}},
			[]Guest{{CPUs: 8}})
		s := load(t, "def preempt(need, nodes):\n    "+tt.body)
		got, failed := c.place(s, c.need(2))
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.body, got, tt.want)
		}
		expectFailure(t, s, failed, tt.failure)
	}
}

func TestNoScriptRefusesReservedCapacity(t *testing.T) {
	t.Parallel()
	s := load(t, `
def admit(need, account):
    return "never"
def place(need, nodes):
    return None
def preempt(need, nodes):
    return None
`)
	for want, guests := range map[string][]Guest{"a": nil, "a 1": {spot("x", 8)}} {
		c := newTestCloud(guests)
		c.Fleet[0].Use.Reserved = cloud.Capacity{CPUs: 2, MemoryMiB: 2 << 10}
		need := c.need(2)
		if got, _ := c.place(s, need); got != "InsufficientInstanceCapacity" {
			t.Errorf("without a reservation: %s", got)
		}
		need.Slots = map[string]int{"a": 1}
		if got, failed := c.place(s, need); got != want || !strings.Contains(failed, "reserved capacity is guaranteed") {
			t.Errorf("placed %q (%s), want %q", got, failed, want)
		}
		if _, err := Admit(s, need, Account{}); err != nil {
			t.Error(err)
		}
	}
}

func TestScriptPrices(t *testing.T) {
	t.Parallel()
	c := newTestCloud([]Guest{{CPUs: 3}, spot("x", 1)}, nil, []Guest{{CPUs: 8}}, nil)
	c.Fleet[0].Use.Reserved.CPUs = 2
	c.Fleet[2].Node.Cordoned, c.Fleet[3].Node.Dedication.HostID = true, "h-1"
	c.Fleet[3] = NewCandidate(c.Fleet[3].Node, c.Fleet[3].Use, 0)
	for _, tt := range []struct {
		value   string
		want    float64
		failure string
	}{
		{"1", 1, ""},
		{"1 / 3", 0.333, ""},
		{"None", DefaultSpotFraction, ""},
		{"usage.utilization", 0.25, ""},
		{"(usage.nodes, usage.cpus, usage.guaranteed.cpus, usage.spot.cpus, usage.reserved.cpus, usage.time.hour, zone, " +
			"type.name) == (2, 16, 3, 1, 2, 9, 'z', 'm') and 0.5", 0.5, ""},
		{"0", DefaultSpotFraction, "price returned 0"},
		{"-1", DefaultSpotFraction, "price returned -1"},
		{"1.01", DefaultSpotFraction, "price returned 1.01"},
		{"float('nan')", DefaultSpotFraction, "price returned NaN"},
		{"float('inf')", DefaultSpotFraction, "price returned +Inf"},
		{"'cheap'", DefaultSpotFraction, "price returned a string"},
	} {
		s := load(t, "def price(zone, type, usage):\n    return "+tt.value)
		got := SpotPrice(s, "z", cloud.Type{Name: "m"}, c.Load("z", monday))
		if got.Fraction != tt.want {
			t.Errorf("%s: %+v, want %v", tt.value, got, tt.want)
		}
		expectFailure(t, s, got.Failure, tt.failure)
	}
}

func TestScriptConsolidates(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		value   string
		want    int
		failure string
	}{
		{"[(g.id, 'b') for g in nodes[0].guests if (time - g.launched).minutes > 58.5]", 1, ""},
		{"None", 0, ""},
		{"[(nodes[0].guests[0].id, 'c')]", 0, "not a node in service"},
		{"[(nodes[0].guests[0].id, 'b')] * 2", 0, "twice"},
		{"[('x', 'b')]", 0, "not an instance ID"},
		{"['ab']", 0, "must return a list"},
		{"7", 0, "must return a list"},
	} {
		c := newTestCloud([]Guest{{CPUs: 1}, {CPUs: 1}}, nil, nil)
		c.Fleet[2].Node.Lost = true
		s := load(t, "def consolidate(nodes, time):\n    return "+tt.value)
		got, failed := Consolidate(s, c.Fleet, c.guests, monday)
		if len(got) != tt.want || tt.want > 0 && got[0] != (Migration{Instance: instanceID(1), To: "b"}) {
			t.Errorf("%s: %v, want %d migrations", tt.value, got, tt.want)
		}
		expectFailure(t, s, failed, tt.failure)
	}
}

func TestMissingFunctionsAreNoFailure(t *testing.T) {
	t.Parallel()
	c := newTestCloud([]Guest{{CPUs: 1}}, nil)
	s := load(t, "def admit(need, account):\n    pass")
	choice, err := c.Place(s, c.need(1))
	if err != nil || choice.Node != "b" || choice.Policy != "spread" || !Admits(s) || Prices(s) || Consolidates(s) {
		t.Errorf("%+v, %v", choice.Choice, err)
	}
	if got := SpotPrice(s, "z", cloud.Type{}, ZoneLoad{}); got != (Price{Fraction: DefaultSpotFraction}) {
		t.Errorf("price = %+v", got)
	}
	expectFailure(t, s, choice.Failure, "")
}

func TestPlacementPolicyKeepsItsOwnNames(t *testing.T) {
	t.Parallel()
	s := load(t, `
admit = {"b": 0}
def price(node):
    return admit.get(node.name, 1)
def place(need, nodes):
    return min(nodes, key=price).name
`)
	c := newTestCloud(nil, nil)
	if got, failed := c.place(s, c.need(1)); got != "b" || failed != "" || Admits(s) || Prices(s) {
		t.Errorf("placed on %s (%s)", got, failed)
	}
	if p := s.Problems(); len(p) != 1 || !strings.Contains(p[0].Err.Error(), "site.star:3: price has other parameters") {
		t.Errorf("problems = %v", p)
	}
}

func TestGuestsAreReadOnDemand(t *testing.T) {
	t.Parallel()
	s := load(t, "def place(need, nodes):\n    n = nodes[1]\n    return n.guests[0].account + n.guests[1].account")
	for range 2 { // the second call must not see what the first one read
		c := newTestCloud(nil, []Guest{{CPUs: 1}, {CPUs: 1, Account: "c"}}, nil)
		if got, failed := c.place(s, c.need(1)); got != "c" || len(c.read) != 1 || c.read[0] != "b" {
			t.Errorf("placed on %s (%s) after reading %v", got, failed, c.read)
		}
	}
	c := newTestCloud(nil, nil)
	need := c.need(1)
	need.Guests = func(string) ([]Guest, error) { return nil, errors.New("disk error") }
	if got, failed := c.place(s, need); got != "a" || !strings.Contains(failed, "disk error") {
		t.Errorf("placed on %s (%s)", got, failed)
	}
}

func TestSlowFunctionIsSuspended(t *testing.T) {
	t.Parallel()
	const head = "def place(need, nodes):\n    nodes[0].guests\n"
	for name, tt := range map[string]struct {
		source string
		took   time.Duration // for each call
	}{
		"step limit":           {head + "    for i in range(1 << 30):\n        pass\n", 0},
		"just under the limit": {head + "    return 'a'\n", 54 * time.Second},
	} {
		file := script(t, tt.source)
		s, err := Load(file)
		if err != nil {
			t.Fatal(err)
		}
		now, calls, suspended := monday, 0, 0
		s.steps, s.time, s.now = 1000, time.Minute, func() time.Time { return now }
		c := newTestCloud(nil)
		need := c.need(1)
		need.Guests = func(string) ([]Guest, error) {
			calls, now = calls+1, now.Add(tt.took)
			return nil, nil
		}
		for range 600 {
			now = now.Add(max(tt.took, time.Second))
			got, failed := c.place(s, need)
			if got != "a" {
				t.Fatalf("%s: placed on %s (%s)", name, got, failed)
			}
			if strings.Contains(failed, "place is suspended") {
				suspended++
			}
		}
		if calls < 20 || calls > 35 || calls+suspended != 600 {
			t.Errorf("%s: the function was called %d times, want about one in 20", name, calls)
		}
		write(t, file, "def place(need, nodes):\n    return nodes[0].name # corrected")
		if _, failed := c.place(s, need); failed != "" || len(s.Problems()) > 0 {
			t.Errorf("%s: after an edit: %q, %v", name, failed, s.Problems())
		}
	}
}

func TestDeterministicScriptHasOnlyTheStepLimit(t *testing.T) {
	t.Parallel()
	s := load(t, "def place(need, nodes):\n    for i in range(1 << 30):\n        pass")
	s.steps, s.time = 100_000, time.Nanosecond
	write(t, s.file, "def place(")
	for range 5 {
		if _, failed := newTestCloud(nil).place(s, Need{}); !strings.Contains(failed, "too many steps") {
			t.Errorf("failure = %q", failed)
		}
	}
	if s.Failures() != 5 {
		t.Errorf("%d failures, want 5", s.Failures())
	}
}

func TestProblemsFollowTheFile(t *testing.T) {
	t.Parallel()
	file := script(t, "def admit(need, account):\n    return need.type and fail('bad type')")
	s, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	now := monday
	s.now, s.time = func() time.Time { return now }, time.Minute
	expect := func(want string) {
		t.Helper()
		if got := fmt.Sprint(s.Problems()); !strings.Contains(got, cmp.Or(want, "[]")) {
			t.Errorf("problems = %s, want %q", got, want)
		}
	}
	for _, typ := range []string{"m", ""} { // a success does not hide the failure
		if _, err := Admit(s, Need{Type: typ}, Account{}); (err != nil) != (typ != "") {
			t.Fatalf("with the type %q: %v", typ, err)
		}
	}
	expect("bad type")
	now = now.Add(problemTime + time.Second)
	expect("")
	for source, want := range map[string]string{
		"def admit(need, account):\n    return )":  "site.star:2",
		"def admit(need, account):\n\n    retrun":  "site.star:3",
		"x = 1\ny = x / 0":                         "site.star: line 2",
		"\n\n\ndef admit(need):\n    return 'no!'": "site.star:4",

		"def admit(need):\n    pass\ndef place(need, nodes):\n    pass": "site.star:1",
	} {
		write(t, file, source)
		expect(want)
		now = now.Add(problemTime + time.Second)
		expect(want)
		if d, err := Admit(s, Need{}, Account{}); err != nil || d.Policy != s.Name() {
			t.Errorf("the last good version does not decide: %+v, %v", d, err)
		}
	}
	write(t, file, "def price(zone, type, usage):\n    return 1")
	if expect(""); Admits(s) || !Prices(s) {
		t.Error("the functions are those of an earlier version")
	}
}

func TestConcurrentCalls(t *testing.T) {
	t.Parallel()
	s := load(t, "def place(need, nodes):\n    return nodes[-1].name")
	var wg sync.WaitGroup
	for n := range 4 {
		wg.Go(func() {
			for range 50 {
				if c, err := fleet(n+1).Place(s, need); err != nil || c.At != n {
					t.Errorf("placed on %d of %d: %v", c.At, n+1, err)
				}
			}
		})
	}
	wg.Wait()
}
