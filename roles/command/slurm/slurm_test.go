package slurm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/roles/node/lend"
	"eucad/store/base/clock"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newGate(t *testing.T) *lend.Gate {
	g := &lend.Gate{Dir: t.TempDir(), Proc: t.TempDir(), Clock: clock.System}
	check(t, os.MkdirAll(filepath.Join(g.Proc, "sys/kernel/random"), 0o700))
	check(t, os.WriteFile(filepath.Join(g.Proc, "sys/kernel/random/boot_id"), []byte("boot"), 0o600))
	return g
}

// answers returns a Client that gives them in turn, and then fails.
func answers(all ...string) Client {
	return func(context.Context, string, ...string) (out string, err error) {
		if len(all) == 0 {
			return "", errors.New("the controller is down")
		}
		out, all = all[0], all[1:]
		return out, nil
	}
}

func TestOnlyPlaceholderOpens(t *testing.T) {
	const alone = "7|RUNNING|n1|1:00:00|4000000000|N/A|None\n"
	const shared = alone + "8|RUNNING|n1|UNLIMITED|NONE|N/A|None\n"
	for name, tt := range map[string]struct {
		uid, partition string
		slurm          Client
		opens, refusal bool
	}{
		"placeholder":       {"0", "eucad", answers(alone, alone, alone), true, false},
		"another user":      {"1000", "eucad", answers(alone, alone, alone), false, false},
		"another partition": {"0", "batch", answers(alone, alone, alone), false, false},
		"another name":      {"0", "eucad", answers("", alone, alone), false, false},
		"a neighbour":       {"0", "eucad", answers(alone, shared, alone), false, true},
		"a late neighbour":  {"0", "eucad", answers(alone, alone, shared), false, true},
		"no controller":     {"0", "eucad", answers(), false, true},
		"garbage":           {"0", "eucad", answers(alone, "?"), false, true},
	} {
		t.Run(name, func(t *testing.T) {
			env := map[string]string{"SLURM_JOB_ID": "7", "SLURM_JOB_UID": tt.uid, "SLURM_JOB_PARTITION": tt.partition}
			h := Hook{newGate(t), tt.slurm, func(name string) string { return env[name] }}
			check(t, h.Gate.Grant(t.Context(), "6", time.Time{})) // its epilog never ran
			check(t, h.Prolog(t.Context()))
			env["SLURM_JOB_ID"] = "5"
			check(t, h.Epilog(t.Context()))
			s, why := h.Gate.State(time.Now()), h.Gate.Refusal()
			if (s.Job != "") != tt.opens || (s.Until.Unix() == 4e9) != tt.opens || (why != "") != tt.refusal {
				t.Errorf("the node is %+v, with the refusal %q", s, why)
			}
			env["SLURM_JOB_ID"] = "7"
			if check(t, h.Epilog(t.Context())); h.Gate.Job() != "" {
				t.Error("the node is open after the epilog")
			}
		})
	}
}

// A queue holds placeholders, of which job N runs on the node nN.
type queue struct {
	states   map[string]string
	last     int
	lastArgs []string
	nodes    string // as sinfo prints them
	grace    string
}

func (q *queue) run(_ context.Context, command string, args ...string) (out string, _ error) {
	switch command {
	case "sbatch":
		q.last++
		q.states[fmt.Sprint(q.last)], q.lastArgs = "PENDING", args
	case "scancel":
		delete(q.states, args[0])
	case "sinfo":
		out = q.nodes
	case "scontrol":
		if out = q.grace; args[0] == "update" {
			q.grace = args[2]
		}
	case "squeue":
		for _, id := range slices.Sorted(maps.Keys(q.states)) {
			state, preempted, _ := strings.Cut(q.states[id], " since ")
			out += fmt.Sprintf("%s|%s|n%[1]s|UNLIMITED|NONE|%[3]s|None\n", id, state, preempted)
		}
	}
	return out, nil
}

func TestBorrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &queue{states: map[string]string{}}
		var state admin.Borrowing
		var outage error
		fresh := Borrower{Min: 1, Max: 4, Idle: 5 * time.Minute, Slurm: q.run,
			Cloud: func(context.Context) (admin.Borrowing, error) { return state, outage }}
		b := fresh
		open := func(id string, instances int) {
			q.states[id] = "RUNNING"
			state.Nodes = append(state.Nodes, admin.Node{Instances: instances, Lending: &admin.Lending{State: "open", Job: id}})
		}
		for _, step := range []struct {
			name  string
			event func()
			wait  time.Duration
			want  string
		}{
			{"the minimum", func() {}, time.Hour, "1"},
			{"it stays although empty", func() { open("1", 0) }, time.Hour, "1"},
			{"demand on a full cluster", func() { state.Nodes[0].Instances, state.Wanted = 1, 2 }, time.Hour, "1 2 3"},
			{"a node has just opened", func() { open("2", 0) }, 30 * time.Second, "1 2 3"},
			{"the maximum", func() { state.Wanted = 9 }, time.Minute, "1 2 3 4"},
			{"a restart", func() { b = fresh }, time.Minute, "1 2 3 4"},
			{"no demand", func() { state.Wanted = 0 }, time.Minute, "1 2"},
			{"no front end", func() { outage = errors.New("down") }, time.Hour, "1 2"},
			{"an idle node", func() { outage = nil }, 6 * time.Minute, "1"},
			{"a successor", func() { state.Nodes[0].Lending.State = "closing" }, time.Minute, "1 5"},
			{"a node that does not open", func() { q.states["5"] = "RUNNING" }, 4 * time.Minute, "1 6"},
			{"a node that Slurm drains", func() { open("6", 1); q.nodes = "n1 allocated\nn6 draining\n" }, time.Minute, "1 7"},
			{"a long eviction", func() { q.states["7"] = "RUNNING since 1" }, 5 * time.Minute, "1 7 8"},
			{"a missed preemption", func() { open("8", 1); q.states["8"] = "RUNNING since 1" }, time.Minute, "1 7 9"},
			{"a lower maximum during an eviction", func() { b.Min, b.Max = 0, 0 }, time.Minute, "7"},
			{"its end", func() { delete(q.states, "7") }, time.Minute, ""},
		} {
			step.event()
			for range step.wait / borrowEvery {
				if err := b.pass(t.Context()); !errors.Is(err, outage) {
					t.Fatalf("%s: %v", step.name, err)
				}
				time.Sleep(borrowEvery)
			}
			if got := strings.Join(slices.Sorted(maps.Keys(q.states)), " "); got != step.want {
				t.Fatalf("%s: the placeholders are %q, want %q", step.name, got, step.want)
			}
		}
		if q.grace != "GraceTime=300" || !slices.Contains(q.lastArgs, leastTime) {
			t.Errorf("the partition has %q, and sbatch gets %q", q.grace, q.lastArgs)
		}
		if !slices.Contains(q.lastArgs, "--exclude=n5") {
			t.Errorf("sbatch %q may get the node that did not open", q.lastArgs)
		}
	})
}

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "hook"), []byte(Script), 0o700))
	check(t, os.WriteFile(filepath.Join(dir, "plain"), []byte(Script), 0o600))
	config := fmt.Sprintf("Prolog[0] = /other\nProlog[1] = %s/hook\nEpilog = %[1]s/h*\nPrologFlags = Alloc,Contain\n"+
		"PrologEpilogTimeout = 65534\nPreemptMode = CANCEL\nPreemptType = preempt/partition_prio\n", dir)
	const partitions = "PartitionName=batch PriorityTier=10 Nodes=n[1-2] PreemptMode=OFF\n" +
		"PartitionName=low Nodes=n2 PreemptMode=OFF PriorityTier=5\n" +
		"PartitionName=apart Nodes=n3 PreemptMode=REQUEUE PriorityTier=5\n" +
		"PartitionName=eucad PriorityTier=1 RootOnly=YES OverSubscribe=EXCLUSIVE PreemptMode=CANCEL GraceTime=300\n"
	for _, tt := range []struct{ from, to, want string }{
		{"", "", "jobs preempt placeholders"},
		{"65534", "250", "the Prolog times out after 250 s"},
		{"65534", "65534\nEpilogTimeout = 60 sec", "the Epilog times out after 60 s"},
		{"/hook", "/plain", "no executable Prolog"},
		{"/h*", "/x*", "no executable Epilog"},
		{"Alloc,Contain", "(null)", "before users can log in"},
		{"partition_prio", "none", "jobs do not preempt"},
		{"partition_prio", "qos", "whether each QOS"},
		{"=eucad", "=cloud", "there is no partition eucad"},
		{"=YES", "=NO", "users can submit"},
		{"=EXCLUSIVE", "=NO", "part of a node"},
		{"=CANCEL", "=SUSPEND", "does not end a placeholder"},
		{"=300", "=0", "more nodes than it needs"},
		{"OFF PriorityTier=5", "CANCEL PriorityTier=5", "the partition batch preempt those in low"},
		{"=10", "=1", "the partition batch do not preempt"},
	} {
		edit := strings.NewReplacer(tt.from, tt.to, dir, dir).Replace
		found := Check(t.Context(), answers(edit(config), edit(partitions)), newGate(t))
		if found[0].OK != (tt.from == "") || !strings.Contains(found[0].What, tt.want) {
			t.Errorf("with %q for %q: %+v, want %q", tt.to, tt.from, found, tt.want)
		}
	}
	found := Check(t.Context(), answers(config, strings.Replace(partitions, "n3", "n1", 1)), newGate(t))
	if len(found) != 2 || !found[1].Note || !strings.Contains(found[1].What, "those in apart (REQUEUE)") {
		t.Errorf("with a partition that is meant to be preempted: %+v", found)
	}
}

func TestEvictLeavesTheRestToTheEpilog(t *testing.T) {
	h := Hook{Gate: newGate(t), Getenv: func(string) string { return "7" }}
	check(t, h.Gate.Grant(t.Context(), "7", time.Time{}))
	check(t, h.Evict(t.Context()))
	if _, err := os.Stat(filepath.Join(h.Gate.Dir, "revoked")); err != nil || h.Gate.Job() != "" {
		t.Errorf("the job %q holds the node, and the hook would skip the epilog: %v", h.Gate.Job(), err)
	}
}

func FuzzOutput(f *testing.F) {
	f.Add("7|RUNNING|n1|1:00:00|4000000000|1|None\n8|PENDING||UNLIMITED|N/A|N/A|Resources\n")
	f.Add("PartitionName=eucad PriorityTier=1\n")
	f.Fuzz(func(t *testing.T, text string) {
		new(checker).checkPartitions(text)
		jobs, _ := parseJobs(text)
		for _, j := range jobs {
			if j.id == "" || strings.Trim(j.id, "0123456789") != "" {
				t.Errorf("scancel would get %q", j.id)
			}
		}
	})
}
