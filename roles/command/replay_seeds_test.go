package command

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"eucad/roles/replay"
)

// outputsOf runs a command line that must succeed.
func outputsOf(t *testing.T, line string) (stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	app := newApp(&out, Program{})
	app.ErrWriter = &errs
	if err := runApp(t.Context(), app, strings.Fields(line)); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return out.String(), errs.String()
}

func TestReplayOverSeeds(t *testing.T) {
	t.Chdir(t.TempDir())
	writeImageFile(t, ".", "p.star", `def place(need, nodes):
    state["n"] = state.get("n", 0) + 1
    print(state["n"], need.lifetime_hint)
    return random.choice(nodes).name`)
	const command = "eucad replay --quiet --json --policy p.star --lifetime-hints --hint-error 1 "
	type outcome struct {
		Results         []replay.Result
		Summary         replay.Summary
		printed, events string
	}
	run := func(args string) (o outcome) {
		out, printed := outputsOf(t, command+"--policy greedy --events e.csv "+args)
		events, _ := os.ReadFile("e.csv")
		if err := json.Unmarshal([]byte(out), &o); err != nil {
			t.Fatal(err)
		}
		for n := range o.Results {
			o.Results[n].Provenance = replay.Provenance{}
		}
		o.printed, o.events = printed, string(events)
		return o
	}
	got := run("--generate --vms 20 --seed 1 --seed 2 --parallel 1 --report r.html")
	if !reflect.DeepEqual(got, run("--generate --vms 20 --seed 1-2 --parallel 4")) {
		t.Error("the output depends on --parallel")
	}
	outputsOf(t, "eucad trace generate --vms 20 --seed 2 --output t.csv --nodes-output n.csv")
	if alone := run("--trace t.csv --nodes n.csv --seed 2"); !reflect.DeepEqual(alone.Results[0], got.Results[1]) {
		t.Error("seed 2 gives another result alone, on the file of trace generate")
	}
	greedy := got.Summary.Policies[1]
	if greedy.Means["vcpu_hours"].HalfWidth == nil || len(got.Summary.Caveats) > 0 {
		t.Errorf("the trace does not vary: %+v", got.Summary)
	}
	page, _ := os.ReadFile("r.html")
	d := greedy.Differences["node_hours"]
	for _, tt := range [][2]string{
		{got.printed, "\np.star, seed 2, line 3: 1 "}, {got.events, "detail,seed\n"},
		{got.events, "\ngreedy,0,vm-1,placed,node-1,2\n"}, {string(page), "Differences from p.star"},
		{string(page), fmt.Sprintf("%.1f ± %.1f<", max(d.Mean, -d.Mean), *d.HalfWidth)},
	} {
		if !strings.Contains(tt[0], tt[1]) {
			t.Errorf("no %q in %.500s", tt[1], tt[0])
		}
	}

	out, warned := outputsOf(t, "eucad replay --quiet --trace t.csv --nodes n.csv --seed 1,2,1 --policy spread,greedy")
	tables, notes, _ := strings.Cut(out, "Means of 2 seeds")
	if strings.ContainsAny(tables, "±*") || !strings.Contains(notes, "greedy gave the same figures") ||
		!strings.Contains(notes, "the same trace") || !strings.Contains(warned, "more than once") {
		t.Errorf("when nothing varies:\n%s%s", warned, out)
	}
}

func TestReplayTagsAndProvenance(t *testing.T) {
	t.Chdir(t.TempDir())
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	fmt.Fprint(z, "arrival_seconds,lifetime_seconds,vcpus,memory_mib,tag:Team,tag:eucad:lifetime\n"+
		"0,60,1,1,web,\n1,60,1,1,,1h\n2,,1,1,,\n")
	z.Close()
	const command = "eucad replay --quiet --trace t.gz --nodes n.csv --policy p.star --report r.html"
	wants := []string{version()}
	for name, text := range map[string]string{
		"t.gz": compressed.String(), "n.csv": "name,vcpus,memory_mib\r\nn,8,8\r\n",
		"p.star": "def place(need, nodes):\r\n" +
			"  print(need.lifetime_hint, [g.tags.get('Team') for g in nodes[0].guests])\r\n  return 'n'",
	} {
		writeImageFile(t, ".", name, text)
		wants = append(wants, fmt.Sprintf("%x", sha256.Sum256([]byte(text))))
	}
	for flags, hint := range map[string]string{" --json": "None", " --lifetime-hints": "60.0"} {
		out, printed := outputsOf(t, command+flags)
		want := hint + " []\n3600.0 [\"web\"]\nNone [\"web\", None]\n"
		if got := strings.ReplaceAll(printed, "p.star, line 2: ", ""); got != want {
			t.Errorf("%s: printed %q, want %q", flags, got, want)
		}
		var r replay.Result
		if json.Unmarshal([]byte(out), &r) == nil {
			out = fmt.Sprint(r.Provenance)
		}
		page, _ := os.ReadFile("r.html")
		for _, want := range append(wants, command+flags) {
			if !strings.Contains(out, want) || !strings.Contains(string(page), want) {
				t.Errorf("%s: the output or the page lacks %s", flags, want)
			}
		}
	}
	_, printed := outputsOf(t, command+" --lifetime-hints --hint-error 1")
	if strings.Contains(printed, ": 60.0 ") || !strings.Contains(printed, ": 3600.0 ") {
		t.Errorf("the error must change only the hints that replay adds:\n%s", printed)
	}
}

func FuzzParseSeeds(f *testing.F) {
	for _, text := range []string{"1", "010,8-12", "0x10", "-1", "1-1000,0", "18446744073709551615", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		seeds, _, err := parseSeeds(strings.Split(text, ","))
		distinct := len(slices.Compact(slices.Sorted(slices.Values(seeds))))
		if err == nil && (distinct == 0 || distinct > maxSeeds || distinct != len(seeds)) {
			t.Errorf("%q gives %v", text, seeds)
		}
	})
}
