package place

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/store/cloud"
)

func tagged(key, value string) Tags {
	return func() ([]cloud.Tag, error) { return []cloud.Tag{{Key: key, Value: value}}, nil }
}

// answer returns the result of admit, or its error.
func answer(s *Script, need Need) string {
	text, err := s.Admit(need, Account{})
	if err != nil {
		return err.Error()
	}
	return text
}

func fork(t *testing.T, s *Script, seed uint64) *Script {
	t.Helper()
	forked, err := s.Fork(seed, nil)
	if err != nil {
		t.Fatal(err)
	}
	return forked
}

func TestLibrary(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"x = sum([1, 2.5]), sum([]), sum(range(4), start = 1), sum([[1]], [])": "(3.5, 0, 7, [1])",
		"x = math.sqrt(9), math.ceil(math.pi), math.log(8, 2)":                 "(3.0, 4, 3.0)",
		"x = sorted({random.randint(-1, 1): 0 for _ in range(99)})":            "[-1, 0, 1]",
		"x = sorted(random.sample(range(50), 50)) == list(range(50))":          "True",
		"x = len({tuple(random.sample('abc', 2)): 0 for _ in range(99)})":      "6",
		"x = math.round(sum([random.random() for _ in range(9000)]) / 100)":    "45.0",
		"state[1, 'a'] = 2; state[1, 'a'] += 1; x = state.items(), 1 in state": `([((1, "a"), 3)], False)`,
		"state[0] = need.time; x = state.pop(0).year, bool(state)":             "(1, False)",

		"x = sum(['a'])":                 "int + string",
		"x = sum(range(1 << 40))":        "too much work",
		"x = random.choice([])":          "not empty",
		"x = random.randint(2, 1)":       "is empty",
		"x = random.sample([1], 2)":      "from 0 to its length",
		"x = 0; state[0] = (need,)":      "cannot hold a need",
		"x = 0; state[0] = []":           "cannot hold a list",
		"x = 0; state[0] = 'a' * 1024":   "at most 1024 bytes",
		"x = 0; state[0] = (0,) * 99999": "at most 1024 bytes",
		"x = 0; need.tags['a'] = ''":     "frozen",

		"x = [0 for i in range(10001) for state[i] in [0]]":              "state is full",
		"x = len([0 for i in range(10001) for state[i % 10000] in [0]])": "10001",
	} {
		got := answer(load(t, "def admit(need, account):\n    "+body+"; return str(x)"), Need{})
		if got != want && !(strings.HasPrefix(got, "line 2: ") && strings.Contains(got, want)) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
}

func TestOwnDefinitionsShadowTheLibrary(t *testing.T) {
	t.Parallel()
	s := load(t, `
def admit(need, account):
    random = "r"
    return sum(math, state["s"]) + random
def sum(a, b):
    return a + b
math, state = "m", {"s": "s"}
`)
	if got := answer(s, Need{}); got != "msr" || len(s.Problems()) > 0 {
		t.Errorf("%s, problems %v", got, s.Problems())
	}
}

func TestStateLastsUntilTheFileChanges(t *testing.T) {
	t.Parallel()
	const source = "state['n'] = 0\ndef admit(need, account):\n    state['n'] += 1\n    return str(state['n'])\n"
	s, err := Load(script(t, source))
	if err != nil {
		t.Fatal(err)
	}
	s.time = time.Hour
	got := answer(s, Need{}) + answer(s, Need{}) + answer(fork(t, s, 1), Need{}) + answer(s, Need{})
	if err := os.WriteFile(s.file, []byte(source+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got += answer(s, Need{}); got != "12131" {
		t.Errorf("counts = %s, want 12131", got)
	}
}

func TestConcurrentCallsShareState(t *testing.T) {
	t.Parallel()
	s := load(t, "def admit(need, account):\n    state[random.random()] = 0\n    return str(len(state.keys()))")
	var calls sync.WaitGroup
	for range 50 {
		calls.Go(func() { answer(s, Need{}) })
	}
	calls.Wait()
	if got := answer(s, Need{}); got != "51" {
		t.Errorf("%s keys, want 51", got)
	}
}

func TestPrint(t *testing.T) {
	t.Parallel()
	s, err := Load(script(t, `def admit(need, account):
    state["k"] = 1
    print("a", ["b", (1,)], state, need, sep = "|", end = "")
    loop = []
    loop.append(loop)
    for _ in range(2000):
        print(loop)
`))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	now := monday
	s.time, s.now = time.Hour, func() time.Time { return now }
	s.printed.to = func(line int, text string) { lines = append(lines, fmt.Sprint(line, " ", text)) }
	if got := answer(s, Need{Type: "m"}) + answer(s, Need{}); got != "" || len(lines) != maxPrints+1 {
		t.Fatalf("%d lines, error %q", len(lines), got)
	}
	for n, want := range map[int]string{
		0: `3 a|["b", (1,)]|{"k": 1}|<need m>`, 1: "7 " + strings.Repeat("[", 1000) + "...",
		maxPrints: "7 further output is dropped: the limit is 100 lines in a minute",
	} {
		if lines[n] != want {
			t.Errorf("line %d = %q, want %q", n, lines[n], want)
		}
	}
	lines, now = nil, now.Add(time.Minute)
	if answer(s, Need{}); len(lines) != maxPrints+1 {
		t.Errorf("%d lines in the next minute", len(lines))
	}
	lines, s.deterministic = nil, true
	forked, _ := s.Fork(1, s.printed.to)
	if answer(forked, Need{}); len(lines) != maxReplayPrints+1 {
		t.Errorf("%d lines in a replay", len(lines))
	}
}

func TestLifetimeHint(t *testing.T) {
	t.Parallel()
	s := load(t, "def admit(need, account):\n    return str(need.lifetime_hint)")
	for value, want := range map[string]string{
		"90": "90.0", "0": "0.0", "1h30m": "5400.0", "2d": "172800.0",
		"": "None", "soon": "None", "-1h": "None", "NaN": "None", "Inf": "None", "1e300": "None",
	} {
		if got := answer(s, Need{Tags: tagged(LifetimeTag, value)}); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
	broken := Need{Tags: func() ([]cloud.Tag, error) { return nil, errors.New("disk error") }}
	if got := answer(s, broken); !strings.Contains(got, "disk error") {
		t.Errorf("with unreadable tags: %s", got)
	}
}

func TestGuestsHaveTagsAndAreKeys(t *testing.T) {
	t.Parallel()
	s := load(t, `
def preempt(need, nodes):
    keep = {g: True for g in nodes[0].guests if g.tags.get("keep")}
    return "a", [v.id for v in nodes[0].victims if v not in keep and v.tags != {"team": "x"}]
`)
	c := newTestCloud([]Guest{spot("x", 4), {CPUs: 2, Spot: true, Tags: tagged("keep", "yes")},
		{CPUs: 2, Spot: true, Tags: tagged("team", "x")}})
	if got, failed := c.place(s, c.need(2)); got != "a 1" || failed != "" {
		t.Errorf("placed %q (%s)", got, failed)
	}
}
