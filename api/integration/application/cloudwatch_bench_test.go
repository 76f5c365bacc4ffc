package application

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/series"
)

// A steppedClock stands still between steps, so that a benchmark chooses when the work of each minute happens. Its
// timers fire after their duration in either real or stepped time.
type steppedClock struct {
	clock.Clock
	fixedWall time.Time // if set, no minute ever ends, but all other periodic work goes on

	mu     sync.Mutex
	now    time.Time
	timers map[clock.Timer]time.Time
}

func (c *steppedClock) Wall() time.Time { return cmp.Or(c.fixedWall, c.Now()) }

func (c *steppedClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *steppedClock) step(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
	for t, due := range c.timers {
		if !due.After(c.now) {
			if delete(c.timers, t); t.Stop() {
				t.Reset(0)
			}
		}
	}
}

// A hostClock measures real time, or each step would expire the host's lease.
type hostClock struct{ *steppedClock }

func (hostClock) Now() time.Time { return time.Now() }

type steppedTimer struct {
	clock.Timer
	clock *steppedClock
}

func (c *steppedClock) NewTimer(d time.Duration) clock.Timer {
	t := steppedTimer{c.Clock.NewTimer(d), c}
	t.Reset(d)
	return t
}

func (t steppedTimer) Reset(d time.Duration) bool {
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	t.clock.timers[t.Timer] = t.clock.now.Add(d)
	return t.Timer.Reset(d)
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// awaitIdle returns for how long the process was still busy.
func awaitIdle() time.Duration {
	const interval = 100 * time.Millisecond
	for busy := time.Duration(0); busy < 5*time.Minute; busy += interval {
		before := cpuTime()
		if time.Sleep(interval); cpuTime()-before < interval/20 {
			return busy
		}
	}
	panic("the cloud does not become idle")
}

// A benchCloud has ten tenants with instances. If it is monitored, they are in groups of ten and have one alarm each.
type benchCloud struct {
	*servicetest.Site
	b       *testing.B
	clock   *steppedClock
	tenants []tenant

	working, resting []turn // of launches, with periodic work and without
}

type tenant struct {
	*servicetest.Client
	image string
}

func benchSize() int {
	if tier.Full() {
		return 10_000
	}
	return 1000
}

func newBenchCloud(b *testing.B, instances int, monitored bool) *benchCloud {
	level := slog.SetLogLoggerLevel(slog.LevelWarn)
	b.Cleanup(func() { slog.SetLogLoggerLevel(level) })
	c := &benchCloud{b: b, clock: &steppedClock{Clock: clock.System, timers: map[clock.Timer]time.Time{},
		now: time.Now().UTC().Truncate(time.Minute).Add(-35 * time.Second)}}
	if !monitored {
		c.clock.fixedWall = c.clock.now
	}
	c.Site = servicetest.New(b, func(o *sim.Options) { o.Clock = c.clock })
	for i := range instances / 100 {
		node := sim.Node(fmt.Sprint("n", i), "test-1a", cloud.Capacity{CPUs: 1 << 12, MemoryMiB: 1 << 22, DiskGiB: 1 << 20},
			cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
		_, err := c.AddHosts(b.Context(), sim.HostOptions{Node: node, Clock: hostClock{c.clock}})
		c.Must(err)
	}
	for i := range 10 {
		t := c.addTenant(fmt.Sprint("tenant", i))
		if !monitored {
			for g := range instances / 100 {
				t.launch(10, "TagSpecification.1.ResourceType", "instance", "TagSpecification.1.Tag.1.Key", "group",
					"TagSpecification.1.Tag.1.Value", fmt.Sprint("g", g))
			}
			continue
		}
		t.Query("autoscaling:CreateLaunchConfiguration", "LaunchConfigurationName", "web", "ImageId", t.image,
			"InstanceType", "t2.nano").OK()
		for g := range instances / 100 {
			t.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", fmt.Sprint("g", g), "MinSize", "10",
				"MaxSize", "10", "LaunchConfigurationName", "web", "AvailabilityZones.member.1", "test-1a").OK()
		}
	}
	running := c.awaitRunning(instances)
	c.eachTenant(func(t tenant) {
		for _, i := range running {
			if monitored && i.AccountID == t.Account {
				t.Query("cloudwatch:PutMetricAlarm", "AlarmName", i.ID, "Namespace", "AWS/EC2", "MetricName", "CPUUtilization",
					"Dimensions.member.1.Name", "InstanceId", "Dimensions.member.1.Value", i.ID, "Statistic", "Average",
					"Period", "60", "EvaluationPeriods", "3", "ComparisonOperator", "GreaterThanThreshold", "Threshold", "100").OK()
			}
		}
	})
	awaitIdle()
	c.play(5) // until the alarms are OK, and the metrics have rows
	return c
}

func (c *benchCloud) addTenant(name string) tenant {
	account, err := c.AddAccount(c.b.Context(), name)
	c.Must(err)
	image, _, err := c.AddImage(c.b.Context(), account, "image", 1)
	c.Must(err)
	t := tenant{servicetest.RootOf(c.b, c.Cloud, account), image.ID}
	c.tenants = append(c.tenants, t)
	return t
}

func (c *benchCloud) eachTenant(f func(tenant)) {
	var all sync.WaitGroup
	for _, t := range c.tenants {
		all.Go(func() { f(t) })
	}
	all.Wait()
}

func (c *benchCloud) awaitRunning(n int) (running []cloud.Instance) {
	for range 100 {
		awaitIdle()
		c.Must(c.Read(c.b.Context(), func(ctx context.Context, rx store.Rx) (err error) {
			running, err = ec2.Instances.Query(ctx, rx, ec2.Instances.Where("state = 'running'"))
			return err
		}))
		if len(running) == n {
			return running
		}
	}
	c.b.Fatalf("%d instances are running, want %d", len(running), n)
	return nil
}

func (t tenant) launch(n int, more ...string) (first string) {
	body := t.Query("ec2:RunInstances", append(more, "ImageId", t.image, "InstanceType", "t2.nano",
		"MinCount", fmt.Sprint(n), "MaxCount", fmt.Sprint(n))...).OK().Body
	_, first, _ = strings.Cut(body, "<instanceId>")
	return first[:strings.IndexByte(first, '<')]
}

// minuteSteps go from second 25 past the next minute's collection, and then past its alarms.
var minuteSteps = []time.Duration{40 * time.Second, 20 * time.Second}

func (c *benchCloud) play(minutes int) {
	for range minutes {
		for _, d := range minuteSteps {
			c.clock.step(d)
			awaitIdle()
		}
	}
}

// verify fails unless the last five minutes were collected, saved and evaluated.
func (c *benchCloud) verify() {
	metrics, end := c.FrontEnd().Series, c.clock.Now().Truncate(time.Minute)
	r := series.Range{From: end.Add(-5 * time.Minute), To: end, Period: 300}
	if saved, err := metrics.Saved(c.b.Context()); err != nil || saved.Before(r.From) {
		c.b.Fatalf("at %v, the last save is of %v, %v", end, saved, err)
	}
	for _, t := range c.tenants {
		got, err := metrics.Summarize(c.b.Context(), series.Key{Account: t.Account, Namespace: "AWS/EC2",
			Name: "CPUUtilization", Dimensions: []series.Dimension{{Name: "AutoScalingGroupName", Value: "g0"}}}, r, false)
		idle := t.Query("cloudwatch:DescribeAlarms", "StateValue", "INSUFFICIENT_DATA").OK().Field("AlarmName")
		if err != nil || len(got) != 1 || got[0].Count != 50 || idle != "" {
			c.b.Fatalf("a group has %v, %v; the alarm %q lacks data", got, err, idle)
		}
	}
}

type turn struct{ launches, seconds float64 }

func (t turn) rate() float64 { return t.launches / t.seconds }

func totalOf(turns []turn) (sum turn) {
	for _, t := range turns {
		sum.launches, sum.seconds = sum.launches+t.launches, sum.seconds+t.seconds
	}
	return sum
}

// rate returns the launches per second over a time: its turns with periodic work, and the resting rate for the
// remainder. That rate leaves out the extreme turns, because it would multiply one stall of the disk.
func (c *benchCloud) rate(seconds float64) float64 {
	slices.SortFunc(c.resting, func(a, b turn) int { return cmp.Compare(a.rate(), b.rate()) })
	n := len(c.resting)
	working, resting := totalOf(c.working), totalOf(c.resting[n/10:n-n/10])
	return (working.launches + resting.rate()*max(seconds-working.seconds, 0)) / max(seconds, working.seconds)
}

// launchFor has all tenants launch single instances, and terminate them so that the cloud keeps its size. The time
// includes all work that remains afterwards.
func (c *benchCloud) launchFor(d time.Duration) turn {
	var launches atomic.Int64
	start := time.Now()
	c.eachTenant(func(t tenant) {
		for time.Since(start) < d {
			var ids []string
			for i := range 10 {
				ids = append(ids, fmt.Sprint("InstanceId.", i+1), t.launch(1))
			}
			t.Query("ec2:TerminateInstances", ids...).OK()
			launches.Add(10)
		}
	})
	return turn{float64(launches.Load()), (time.Since(start) + awaitIdle()).Seconds()}
}

// BenchmarkMonitoredLaunches compares five minutes of launches in two clouds of one size, in turns. The cost of
// monitoring includes that of the simulated nodes.
func BenchmarkMonitoredLaunches(b *testing.B) {
	plain, monitored := newBenchCloud(b, benchSize(), false), newBenchCloud(b, benchSize(), true)
	// The clouds share a heap. A turn must outlast the interval between its collections, or most can hit one cloud.
	length, clouds := time.Duration(benchSize())*200*time.Microsecond, []*benchCloud{plain, monitored}
	var seconds float64
	for b.Loop() {
		for _, d := range slices.Repeat(minuteSteps, 5) {
			for _, c := range clouds {
				c.clock.step(d)
				c.working = append(c.working, c.launchFor(length))
			}
			for _, c := range slices.Repeat(clouds, 2) {
				c.resting = append(c.resting, c.launchFor(length))
			}
			slices.Reverse(clouds)
			seconds += d.Seconds()
		}
	}
	if monitored.verify(); plain.FrontEnd().Telemetry.Exists() {
		b.Fatal("the unmonitored cloud has metrics")
	}
	b.ReportMetric(monitored.rate(seconds), "launches/s")
	b.ReportMetric(monitored.rate(seconds)/plain.rate(seconds), "x-unmonitored")
}

// BenchmarkMetricGrowth measures the CPU time of collecting, storing and evaluating, for two sizes.
func BenchmarkMetricGrowth(b *testing.B) {
	const minutes = 10
	var spent [2]time.Duration
	for b.Loop() {
		for i, instances := range []int{benchSize() / 10, benchSize()} {
			c := newBenchCloud(b, instances, true)
			runtime.GC()
			before := cpuTime()
			c.play(minutes)
			spent[i] += cpuTime() - before
			c.verify()
			c.Must(c.Close())
		}
	}
	b.ReportMetric(spent[1].Seconds()/spent[0].Seconds(), "x-tenth")
	b.ReportMetric(100*spent[1].Minutes()/minutes/float64(b.N), "%-of-a-core")
}
