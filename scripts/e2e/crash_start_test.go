package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// eachMark calls f for the marks that are worth a try of those that were
// passed: all of them with EUCAD_SLOW, else some, for a while.
func (c *crasher) eachMark(passed []string, f func(mark int)) {
	c.t.Helper()
	all := apart(passed)
	c.t.Logf("%d marks, of which %d are worth a try", len(passed), len(all))
	if tier.Exhaustive() {
		for _, mark := range all {
			f(mark)
		}
		return
	}
	for begun := time.Now(); time.Since(begun) < tier.Sampling(partTime); {
		f(all[c.rand.IntN(len(all))])
	}
}

// partTime is for what a start and a join try of their marks.
const partTime = 8 * time.Second

// The first start of an eucad is killed: the next one makes what the first has
// not, its secrets included, and is in service soon.
func TestCrashFirstStart(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	c := newCrasher(t)
	count := 0
	start := func(mark int) []string {
		t.Helper()
		count++
		p := newProcess(c.host, filepath.Join(c.Dir, fmt.Sprint("start", count)), "--role", "all")
		p.arm(mark)
		p.begin()
		serves := func() error {
			if p.dead() {
				return errors.New("eucad has ended")
			}
			out, err := c.try(c.eucad, "node", "list", "--dir", p.dir)
			if err == nil && !strings.Contains(out, "in service") {
				err = errors.New(out)
			}
			return err
		}
		c.soon("start", func() error {
			if p.dead() {
				return nil
			}
			return serves()
		})
		alive := p.rests() // it may serve, and be killed at what comes after that
		passed := p.passed()
		where := "start, killed at mark " + last(passed)
		p.disarm()
		if !alive {
			p.begin()
			c.soon(where, serves)
		}
		if out, err := c.try(c.eucad, "credentials", "--dir", p.dir); err != nil {
			t.Errorf("%s: %v %s", where, err, out)
		}
		p.end()
		// What a start writes, it writes whole or anew: no halves lie about.
		halves, err := c.try("find", p.dir, "-name", ".*-[0-9]*", "-o", "-name", ".new-*")
		if halves != "" || err != nil {
			t.Errorf("%s: left behind: %s %v", where, halves, err)
		}
		if err := os.RemoveAll(p.dir); err != nil {
			t.Fatal(err)
		}
		return passed
	}
	c.eachMark(start(0), func(mark int) { start(mark) })
}

// Who joins, and who lets join, is killed: the host is in the cloud soon, by its
// one token, fetches an image, and runs an instance to its end.
func TestCrashJoin(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	c := newCrasher(t, "--role", "frontend", "--peer-listen", joinAt)
	s := newStory(c)
	c.joins("cluster", "head", "127.0.0.2", "--hypervisor", "sim").begin()
	count := 0
	// join has a host join, with who is killed there, if it is not nil, or else
	// the one that joins.
	join := func(mark int, victim *process) []string {
		t.Helper()
		count++
		name := fmt.Sprint("n", count)
		p := c.joins("node", name, fmt.Sprint("127.0.0.", 3+count%250), "--hypervisor", "sim")
		if victim == nil {
			victim = p
		}
		victim.arm(mark)
		p.begin()
		fine := func() error { return nil }
		where, begun := "join", false
		var passed []string
		for _, op := range []operation{
			{name: "join", do: fine, done: inService(&c.machine, name)},
			{name: "launch", done: s.is("running"), do: s.asks(func() string {
				return "Action=RunInstances&ImageId=" + s.image + "&InstanceType=t2.nano&MinCount=1&MaxCount=1&ClientToken=" + name
			})},
			{name: "terminate", done: s.is("terminated"), do: s.asks(func() string {
				return "Action=TerminateInstances&SkipOsShutdown=true&InstanceId.1=" + s.id
			})},
		} {
			try := op.try()
			c.soon(op.name+" by "+name+" "+where, func() error {
				if victim.dead() && !begun {
					passed = victim.passed()
					where, begun = "killed at mark "+last(passed), true
					victim.disarm()
					victim.begin()
				}
				return try()
			})
		}
		if !begun {
			passed = victim.passed()
			victim.disarm()
		}
		p.end()
		c.ok(c.eucad, "node", "remove", name)
		return passed
	}
	c.eachMark(join(0, nil), func(mark int) { join(mark, nil) })
	c.eachMark(join(0, c.process), func(mark int) { join(mark, c.process) })
}

// joinAt is where a front end lets others join.
const joinAt = "127.0.0.1:8774"

// joins returns a host that is to join the cloud, by a token of its own.
func (c *crasher) joins(role, name, addr string, flags ...string) *process {
	c.t.Helper()
	token := filepath.Join(c.Dir, name, "token")
	p := newProcess(c.host, filepath.Join(c.Dir, name), append([]string{"--role", role, "--join", joinAt, "--peer-listen",
		addr + ":8774", "--token", token}, flags...)...)
	if err := os.Mkdir(p.dir, 0o755); err != nil {
		c.t.Fatal(err)
	}
	for file, line := range map[string]string{filepath.Join(p.dir, "name"): name,
		token: c.ok(c.eucad, "token", "create", "--role", role, "--zone", "az1")} {
		if err := os.WriteFile(file, []byte(line+"\n"), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	return p
}
