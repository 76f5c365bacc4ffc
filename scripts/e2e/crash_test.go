package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"eucad/api/sigv4/sigv4test"
	"eucad/net/link"
	"eucad/roles/config/configtest"
	"eucad/scripts/tier"
)

const (
	// All that was accepted arrives in soon. It is as long as it can be, because a busy machine takes ten times as
	// long as an idle one. What comes only with a node's periodic passes, a minute or more apart, is late.
	soon = 55 * time.Second

	sweepTime  = 25 * time.Second // for the part of a sweep that is not slow
	restTime   = 300 * time.Millisecond
	crashRange = "172.31.0.10" // private address of the instance, the same in each story
)

// buildCrash makes the binary that can be told to end itself; see package store/base/crash.
var buildCrash = sync.OnceValues(func() (string, error) {
	name, err := filepath.Abs("../../build/e2e/eucad-crash")
	if err != nil {
		return "", err
	}
	c := exec.Command("go", "build", "-trimpath", "-ldflags", "-s -w -X eucad/store/base/crash.enabled=1",
		"-o", name, "eucad")
	c.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := c.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build eucad with crash points: %w\n%s", err, out)
	}
	return name, nil
})

// A process is an eucad that is told where to end itself.
type process struct {
	h     *host
	dir   string
	flags []string
	at    string          // the file that tells it
	last  int             // the mark that it ends itself at; 0 is none
	run   *exec.Cmd       // nil before it began
	life  context.Context // ends with it
}

func newProcess(h *host, dir string, flags ...string) *process {
	p := &process{h: h, dir: dir, flags: configtest.OneZone(flags), at: dir + ".crash"}
	h.t.Cleanup(p.end)
	return p
}

// arm has it end itself at the n-th mark from now; 0 is never.
func (p *process) arm(n int) {
	p.h.t.Helper()
	p.last = n
	if err := os.Remove(p.at + ".log"); err != nil && !errors.Is(err, os.ErrNotExist) { // it may pass no mark
		p.h.t.Fatal(err)
	}
	// By rename, for it looks at each mark whether the file is another one.
	if err := errors.Join(os.WriteFile(p.at+".new", []byte(strconv.Itoa(n)), 0o600),
		os.Rename(p.at+".new", p.at)); err != nil {
		p.h.t.Fatal(err)
	}
}

// disarm has it count no more.
func (p *process) disarm() {
	if err := os.Remove(p.at); err != nil && !errors.Is(err, os.ErrNotExist) {
		p.h.t.Fatal(err)
	}
}

// passed returns the marks that it has passed since arm.
func (p *process) passed() []string {
	b, _ := os.ReadFile(p.at + ".log")
	return strings.FieldsFunc(string(b), func(r rune) bool { return r == '\n' })
}

// begin starts it.
func (p *process) begin() {
	p.h.t.Helper()
	c := p.h.Command(context.Background(), p.h.eucad, tier.LastOptions([]string{"--dir", p.dir}, p.flags)...)
	c.Env = append(os.Environ(), "EUCAD_CRASH="+p.at)
	c.Stdout, c.Stderr = &p.h.log, &p.h.log
	if err := c.Start(); err != nil {
		p.h.t.Fatal(err)
	}
	life, over := context.WithCancel(context.Background())
	go func() { c.Wait(); over() }()
	p.run, p.life = c, life
}

// end kills it, when it runs.
func (p *process) end() {
	if p.run == nil {
		return
	}
	p.signal("KILL")
	<-p.life.Done()
}

// hang has it stop where it is, until goOn.
func (p *process) hang() { p.signal("STOP") }

func (p *process) goOn() {
	p.signal("CONT")
	p.run.Process.Signal(syscall.SIGCONT) // nsenter, which stops with what it runs
}

func (p *process) signal(name string) {
	p.h.try("pkill", "-"+name, "-x", "-f", p.h.eucad+" --dir "+p.dir+" .*")
}

func (p *process) dead() bool { return p.life.Err() != nil }

// A crasher is a host with an eucad that is told where to end itself: all of the
// cloud, or a part that the others go on without.
type crasher struct {
	*host
	*process
	front *process // the front end, when that is another one
	http  *http.Client

	rand  *rand.Rand
	want  map[string]string // what the host looks like after each operation, undisturbed
	slow  time.Duration     // the longest that anything took to arrive
	kills int               // so often it was killed
}

// newCrasher returns a host on which no eucad runs yet.
func newCrasher(t *testing.T, flags ...string) *crasher {
	t.Helper()
	binary, err := buildCrash()
	if err != nil {
		t.Fatal(err)
	}
	h := newMachine(t)
	h.eucad = binary
	h.env = []string{"EUCAD_DIR=" + h.dir} // for eucad's commands
	c := &crasher{host: h, process: newProcess(h, h.dir, flags...),
		rand: rand.New(rand.NewPCG(seed(t), 0)), want: map[string]string{}}
	ns, err := link.NSOf(h.Pid())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ns.Close() })
	c.http = &http.Client{Timeout: soon, Transport: &http.Transport{
		DisableKeepAlives: true, // who is killed takes its connections with it
		DialContext: func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
			err = ns.Do(func() error {
				conn, err = (&net.Dialer{}).DialContext(ctx, network, addr)
				return err
			})
			return conn, err
		}}}
	return c
}

// answers waits until eucad answers, or has died.
func (c *crasher) answers() (alive bool) {
	c.t.Helper()
	for begun := time.Now(); time.Since(begun) < soon; time.Sleep(20 * time.Millisecond) {
		if c.dead() {
			return false
		}
		if conn, err := net.Dial("unix", filepath.Join(c.process.dir, "eucad.sock")); err == nil {
			conn.Close()
			return true
		}
	}
	c.t.Fatalf("eucad does not answer within %s", soon)
	return false
}

// call makes a request of the EC2 API.
func (c *crasher) call(form string) (string, error) {
	env := map[string]string{}
	for _, kv := range c.env {
		k, v, _ := strings.Cut(kv, "=")
		env[k] = v
	}
	r, err := sigv4test.Post(url, "Version=2016-11-15&"+form, env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"])
	if err != nil {
		return "", err
	}
	resp, err := c.http.Do(r.WithContext(c.life)) // a front end that lives on would wait for news of the dead
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

// must is call for what has to succeed.
func (c *crasher) must(form string) string {
	c.t.Helper()
	body, err := c.call(form)
	if err != nil {
		c.t.Fatal(err)
	}
	return body
}

// An operation is what a user asks for. It is asked again when no answer came,
// as users' clients do.
type operation struct {
	name string
	do   func() error // accepted once it is nil
	done func() error // arrived once it is nil
	idle bool         // nothing is missed without it
	cuts bool         // it terminates the guest's process, as a reboot does too
}

// try returns what has the operation accepted, once, and looks whether it has
// arrived.
func (op operation) try() func() error {
	accepted := false
	return func() error {
		if !accepted {
			if err := op.do(); err != nil {
				return err
			}
			accepted = true
		}
		return op.done()
	}
}

// meet does an operation, with eucad ending itself at the n-th mark, if it
// gets there; 0 is never. Then all has to be well soon.
func (c *crasher) meet(op operation, n int) (crashed bool) {
	c.t.Helper()
	c.arm(n)
	try, said := op.try(), c.log.Len()
	where := fmt.Sprintf("%s, undisturbed", op.name)
	c.soon(where, func() error {
		if err := try(); !c.dead() {
			return err
		}
		return nil
	})
	crashed = !c.rests()
	marks := c.passed()
	c.disarm()
	if crashed {
		c.kills++
		where = fmt.Sprintf("%s, killed at mark %s", op.name, last(marks))
		if c.front != nil && c.rand.IntN(2) == 0 {
			where += ", and started while the front end hangs"
			c.beginAlone(op, where)
		} else if c.begin(); !c.answers() {
			c.t.Fatalf("%s: eucad ends after its start", where)
		}
	}
	took := c.soon(where, func() error {
		if err := try(); err != nil {
			return err
		}
		return c.looks(op)
	})
	for line := range strings.Lines(c.log.String()[said:]) {
		if strings.Contains(line, "level=ERROR") {
			c.t.Errorf("%s: %s", where, line)
		}
	}
	if took > c.slow {
		c.slow = took
		c.t.Logf("%s: %v until all was well, the longest so far", where, took.Round(time.Millisecond))
	}
	return crashed
}

// soon waits until all is well, and returns how long that took.
func (c *crasher) soon(where string, well func() error) time.Duration {
	c.t.Helper()
	for begun := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		err := well()
		if err == nil {
			return time.Since(begun)
		}
		if time.Since(begun) > soon {
			c.t.Fatalf("%s: not well within %s: %v", where, soon, err)
		}
	}
}

func last(marks []string) string {
	if len(marks) == 0 {
		return "none"
	}
	return marks[len(marks)-1]
}

// rests waits until eucad passes no more marks for a while, or has died. One that
// has passed its last mark dies, however long the kernel takes for that.
func (p *process) rests() bool {
	for n, since := len(p.passed()), time.Now(); time.Since(since) < restTime; time.Sleep(20 * time.Millisecond) {
		now := len(p.passed())
		if p.last > 0 && now >= p.last {
			<-p.life.Done()
		}
		if p.dead() {
			return false
		}
		if now != n {
			n, since = now, time.Now()
		}
	}
	return true
}

// look prints the network of the machine and of each namespace in it, with few
// processes: it is run all the time.
const look = `
for ns in - $(ls /run/netns); do
	in=; [ "$ns" = - ] || in="nsenter --net=/run/netns/$ns"
	echo "namespace $ns"
	printf '%s\n' link addr 'route show table all' 'neigh show nud permanent' 'neigh show proxy' | $in ip -4 -o -batch -
	$in nft list ruleset
done
`

// What differs from story to story.
var differs = []struct {
	re   *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`\b(i|eni|vol|vpc)-[0-9a-f]{17}`), "$1"},
	{regexp.MustCompile(`\btap[0-9a-f]{11}`), "tap"},
	{regexp.MustCompile(`\b[0-9a-f]{2}(:[0-9a-f]{2}){5}\b`), "mac"},
	{regexp.MustCompile(`\b198\.18\.\d+\.\d+\b`), "public"},
	{regexp.MustCompile(`(?m)^(\S+) \d+: `), "$1 "},
	{regexp.MustCompile(`@if\d+`), ""},
	{regexp.MustCompile(`link-net(nsid|ns) \S+`), ""},
	// The kernel updates these up to a second after the carrier, which LOWER_UP shows.
	{regexp.MustCompile(`state (UP|UNKNOWN|DOWN|LOWERLAYERDOWN)|NO-CARRIER,`), ""},
	{regexp.MustCompile(`(?m)^ \d+ +`), ""},
	{regexp.MustCompile(`[ \t]+`), " "},
}

// sees returns what the host looks like: its network, domains, and eucad's files
// there, a thing a line.
func (c *crasher) sees() (string, error) {
	var lines []string
	ns := ""
	out, err := c.try("sh", "-ec", look)
	if err != nil { // it changes as we look
		return "", fmt.Errorf("%w: %s", err, out)
	}
	for line := range strings.Lines(out) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "namespace ") {
			ns = strings.TrimPrefix(line, "namespace ")
		}
		lines = append(lines, ns+" "+line)
	}
	domains, _ := filepath.Glob(filepath.Join(filepath.Dir(c.Dir), "run/qemu/*.pid"))
	lines = append(lines, domains...)
	for _, dir := range []string{"node", "images", "cache", "peer"} {
		filepath.WalkDir(filepath.Join(c.process.dir, dir), func(path string, _ fs.DirEntry, err error) error {
			if !strings.HasPrefix(filepath.Base(path), "state.json") { // which is written when there is time
				lines = append(lines, path)
			}
			return nil
		})
	}
	text := strings.Join(lines, "\n")
	for _, d := range differs {
		text = d.re.ReplaceAllString(text, d.with)
	}
	lines = strings.Split(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n"), nil
}

// looks compares the host with what it looked like after the operation when
// nothing disturbed it, which it notes the first time.
func (c *crasher) looks(op operation) error {
	c.t.Helper()
	now, err := c.sees()
	if err != nil {
		return err
	}
	if c.want[op.name] == "" {
		c.want[op.name] = now
	}
	if want := c.want[op.name]; now != want {
		return fmt.Errorf("the host looks otherwise than undisturbed:\n%s", diff(want, now))
	}
	return nil
}

// diff shows the lines that only one of two texts has.
func diff(want, now string) string {
	var out []string
	a, b := strings.Split(want, "\n"), strings.Split(now, "\n")
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			out, a = append(out, "- "+a[0]), a[1:]
		case len(a) == 0 || b[0] < a[0]:
			out, b = append(out, "+ "+b[0]), b[1:]
		default:
			a, b = a[1:], b[1:]
		}
	}
	return strings.Join(out, "\n")
}

// sweep does a list of operations again and again, each with eucad killed at
// another mark.
func sweep(c *crasher, begin func() []operation) {
	c.t.Helper()
	ops := begin()
	marks := make([][]int, len(ops))
	for i, op := range ops {
		c.meet(op, 0)
		marks[i] = apart(c.passed())
		c.t.Logf("%s passes %d marks, of which %d are worth a try", op.name, len(c.passed()), len(marks[i]))
	}
	c.slow = 0
	// again does them once more, with eucad killed where pick says; 0 is nowhere.
	again := func(pick func(marks []int) int) {
		for i, op := range begin() {
			if mark := pick(marks[i]); mark > 0 {
				c.meet(op, mark)
			} else if !op.idle {
				c.soon(op.name, op.try())
			}
		}
	}
	if !tier.Exhaustive() {
		for begun := time.Now(); time.Since(begun) < tier.Sampling(sweepTime); {
			again(func(marks []int) int {
				if len(marks) == 0 || time.Since(begun) > tier.Sampling(sweepTime) {
					return 0
				}
				return marks[c.rand.IntN(len(marks))]
			})
		}
		return
	}
	most := slices.MaxFunc(marks, func(a, b []int) int { return len(a) - len(b) })
	for n := range most {
		again(func(marks []int) int {
			if n >= len(marks) {
				return 0
			}
			return marks[n]
		})
		c.t.Logf("%d marks of each operation are done", n+1)
	}
}

// apart returns the numbers of marks that a kill tells apart: after one effect
// is as well before the next one. Not so for commits, for a client may get its
// answer between.
func apart(marks []string) (out []int) {
	for i, mark := range marks {
		after := !strings.Contains(mark, " before ")
		if last := i+1 == len(marks); last || !after || strings.Contains(mark, " commit") ||
			!strings.Contains(marks[i+1], " before ") {
			out = append(out, i+1)
		}
	}
	return out
}
