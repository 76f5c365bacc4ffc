package command

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/sla"
	"eucad/store/module/ec2"
)

// A pastCloud runs in virtual time, which begins on 1 January 2000. Its nodes have 4 CPUs each.
type pastCloud struct {
	*sim.Cloud
	t        *testing.T
	accounts map[string]string // ids by name
	image    string
}

func newPastCloud(t *testing.T, dir, prices string, accounts ...string) *pastCloud {
	logger := slog.Default() // a node that is cut off logs an error each second
	slog.SetDefault(slog.New(slog.DiscardHandler))
	t.Cleanup(func() { slog.SetDefault(logger) })
	o := sim.Options{Config: config.Default(), Zones: []string{"eucad-1a"}, Lossy: true}
	o.Config.Dir, o.Config.Prices, o.Config.BackupEvery, o.Config.Region = dir, prices, 0, "eucad-1"
	c := &pastCloud{Cloud: sim.New(o), t: t, accounts: map[string]string{}}
	t.Cleanup(func() { c.must(c.Close()) })
	c.must(c.Start(t.Context()))
	for _, name := range accounts {
		id, err := c.AddAccount(t.Context(), name)
		c.must(err)
		c.accounts[name] = id
	}
	m, _, err := c.AddImage(t.Context(), c.accounts[accounts[0]], "any", 1)
	c.must(err)
	c.image = m.ID
	return c
}

func (c *pastCloud) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *pastCloud) addNode(name string) *sim.Host {
	node := sim.Node(name, "eucad-1a", cloud.Capacity{CPUs: 4, MemoryMiB: 1 << 16}, config.Default().Overcommit)
	node.CPUs = 4
	hosts, err := c.AddHosts(c.t.Context(), sim.HostOptions{Node: node})
	c.must(err)
	return hosts[0]
}

// call makes a request whose response must contain want.
func (c *pastCloud) call(account, form, want string) string {
	c.t.Helper()
	r, err := c.Request(c.t.Context(), c.accounts[account], "Version=2016-11-15&"+form)
	c.must(err)
	w := httptest.NewRecorder()
	if c.API().ServeHTTP(w, r); !strings.Contains(w.Body.String(), want) {
		c.t.Fatalf("%s: no %s in %s", form, want, w.Body)
	}
	return w.Body.String()
}

func (c *pastCloud) launchForm(options string) string {
	return "Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" + c.image + options
}

// launch launches an instance with one CPU, and returns its id and a function that terminates it.
func (c *pastCloud) launch(account, options string) (string, func()) {
	c.t.Helper()
	id := instanceID.FindStringSubmatch(c.call(account, c.launchForm(options), "<instanceId>"))[1]
	return id, func() { c.call(account, "Action=TerminateInstances&InstanceId.1="+id, id) }
}

// playIncidents gives each account one kind of incident. It leaves no instance behind.
func playIncidents(t *testing.T, dir string) {
	const (
		pinned = "&MaintenanceOptions.AutoRecovery=disabled"
		spot   = "&InstanceMarketOptions.MarketType=spot"
	)
	c := newPastCloud(t, dir, "", "lost", "moved", "refused", "slow", "spot")
	a := c.addNode("a")

	// 0:00. Node a is filled. An on-demand launch preempts a Spot instance, which gets its whole notice.
	_, endLost := c.launch("lost", pinned)
	_, endMoved := c.launch("moved", "")
	older, _ := c.launch("spot", spot+pinned)
	time.Sleep(10 * time.Second)
	c.launch("spot", spot+pinned)
	time.Sleep(10 * time.Second)
	_, endWaiting := c.launch("slow", "")
	for range 3 {
		c.call("refused", strings.Replace(c.launchForm(""), "t2.nano", "t2.2xlarge", 1), "InsufficientInstanceCapacity")
	}
	time.Sleep(160 * time.Second)
	endWaiting()
	time.Sleep(time.Minute)

	// 4:00. Node a is cut off for five minutes, so it cannot serve the second notice.
	b := c.addNode("b")
	a.CutHead(true)
	a.CutFrontEnd(true)
	c.must(c.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		i, _, err := ec2.Instances.Find(ctx, tx, older)
		return errors.Join(err, ec2.Interrupt(ctx, tx, &i, cloud.CausePrice, "test"))
	}))
	time.Sleep(2 * time.Minute)

	// 6:00. One launch is immediate, and one takes 90 seconds.
	_, endQuick := c.launch("slow", "")
	time.Sleep(time.Minute)
	b.Driver.SetDelays(90*time.Second, 0)
	_, endSlow := c.launch("slow", "")
	time.Sleep(2 * time.Minute)
	a.CutHead(false)
	a.CutFrontEnd(false)

	time.Sleep(time.Minute) // until 10:00
	for _, end := range []func(){endLost, endMoved, endQuick, endSlow} {
		end()
	}
	time.Sleep(time.Minute)
}

// afterPast plays a scenario in virtual time, and then starts eucad on its state directory.
func afterPast(t *testing.T, play func(t *testing.T, dir string), args ...string) *simCloud {
	dir, err := os.MkdirTemp("", "eucad") // a socket's path has at most 108 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	synctest.Test(t, func(t *testing.T) { play(t, dir) })
	c := &simCloud{t: t, dir: dir, args: append([]string{"eucad", "--role", "all", "--hypervisor", "sim", "--listen",
		"127.0.0.1:0", "--log", "error", "--dir", dir}, args...)}
	c.start()
	t.Cleanup(c.stop)
	return c
}

func TestSLAReport(t *testing.T) {
	targets := filepath.Join(t.TempDir(), "targets")
	setTargets := func(text string) {
		if err := os.WriteFile(targets, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setTargets(`{"Admission": 90, "StartSeconds": 60, "Accounts": {"moved": {"Availability": 90}}}`)
	c := afterPast(t, playIncidents, "--sla", targets)

	const period = "sla --from 2000-01-01 --to 2000-01-02"
	var report sla.Report
	if err := json.Unmarshal([]byte(c.eucad(strings.Fields(period+" --json")...)), &report); err != nil {
		t.Fatal(err)
	}
	type figures struct {
		least, most, total float64 // the range of Missed, and Total
		breached           bool
		cause              string // of the last incident
	}
	// A node is marked as lost 10 s after its last message, and fenced after 45 s. It sends one every 3 s.
	want := map[string]figures{
		"lost availability":  {285, 300, 600, true, "node a was unreachable"},
		"moved availability": {30, 45, 600, false, "node a was unreachable"},
		"moved starts":       {0, 0, 1, false, ""},
		"refused admission":  {3, 3, 3, true, "CPU"},
		"slow starts":        {2, 2, 3, true, "node b has not yet reported it as running"},
		"slow admission":     {0, 0, 3, false, ""},
		"spot notices":       {1, 1, 2, true, "never confirmed"},
	}
	for _, x := range report.Results {
		key := x.Account + " " + string(x.Objective)
		w, ok := want[key]
		delete(want, key)
		cause := ""
		for _, in := range x.Incidents {
			cause = in.Cause
		}
		if ok && (x.Missed < w.least || x.Missed > w.most || x.Total != w.total || x.Breached != w.breached ||
			!strings.Contains(cause, w.cause) || x.Unlisted != 0) {
			t.Errorf("%s: got %+v, want %+v", key, x, w)
		}
	}
	if len(want) > 0 {
		t.Errorf("the report lacks %v", want)
	}
	c.prints(period, `^slow starts 99% in 60s 33.3333% breached 2 of 3 starts \(median 90s, p99 12\ds, max 12\ds\)$`)
	c.prints(period, `^slow starts breached 2000-01-01 00:00:20 i-\w+ 1 after 2m\ds it waited for Spot instances`)
	c.prints(period+" --by day --account refused", `\AACCOUNT PERIOD .*\nrefused 2000-01-01 admission 90% 0% breached`)
	c.prints("usage --from 2000-01-01 --to 2000-01-02 --by market --account spot", `^spot instance running 0\.\d+ hours`)

	setTargets(`{"StartSeconds": 100, "Starts": 60}`)
	c.prints(period, `^slow starts 60% in 100s 66.6666% met 1 of 3`)
	setTargets("{\n\"Starts\": 200}")
	c.prints(period, "targets: line 2: Starts must be a percentage")
	c.prints(period+" --by week --targets "+savedOnWindows(t, "other", "{}"), `by month, day or hour, not by "week"`)
}

func TestSLAMetrics(t *testing.T) {
	c := newTenant(t, "--sla", savedOnWindows(t, "targets", `{"Accounts": {"alice": {"Admission": 75}}}`))
	c.eucad("node", "cordon", "sim-eucad-1a-1")
	c.call("Action=RunInstances&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" + c.image("--public"))
	text := c.eucad("metrics")
	for name, value := range map[string]string{"target_ratio": "0.75", "delivered_ratio": "0.5", "missed": "1",
		"breached": "1"} {
		want := "eucad_sla_" + name + `{account="alice",objective="admission"} ` + value + "\n"
		if !strings.Contains(text, want) {
			t.Errorf("there is no %s", want)
		}
	}
}
