package model

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/catalog"
	"eucad/api/service/loadtest"
	"eucad/api/sigv4/sigv4test"
	"eucad/store/sql/sqlite"
)

const (
	loadMemory = 1 << 30
	loadTime   = 10 * time.Second      // for which the probes run, at least
	probeEvery = 20 * time.Millisecond // whether or not the last probe has its answer, so that a stall counts in full
)

// A load prepares costly work, and returns the function that does it.
type load struct {
	name    string
	prepare func(*loader) func()
}

var loads = []load{
	{"nested-stacks", (*loader).nestedStacks}, {"waiting-stacks", (*loader).waitingStacks},
	{"validations", (*loader).validations}, {"fan-out", (*loader).fanOut}, {"costly-search", (*loader).costlySearch},
	{"metric-filters", (*loader).metricFilters}, {"abandoned-searches", (*loader).abandonedSearches},
	{"wildcards", (*loader).wildcards}, {"group", (*loader).group}, {"slow-readers", (*loader).slowReaders},
	{"paused-readers", (*loader).pausedReaders}, {"slow-downloads", (*loader).slowDownloads},
	{"growing-rows", (*loader).growingRows},
}

// BenchmarkLoads runs each load, and then all at once, in a front end that is capped at 1 GiB. It compares the 99th
// percentile of another account's launches and sends with that in the same front end before the load.
func BenchmarkLoads(b *testing.B) {
	for _, l := range loads {
		b.Run(l.name, func(b *testing.B) { measureLoads(b, l) })
	}
	b.Run("all", func(b *testing.B) { measureLoads(b, loads...) })
	b.Run("slow-accounts", func(b *testing.B) { measureLoads(b, load{prepare: (*loader).slowAccounts}) })
}

func measureLoads(b *testing.B, all ...load) {
	var idle [2]latencies // the better one counts, because a stall of the disk would flatter the result
	var loaded latencies
	var peak, refused float64
	for b.Loop() {
		s := newSimulator(b, "")
		s.must(unix.Prlimit(s.front.cmd.Process.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: loadMemory, Max: loadMemory}, nil))
		s.eucad("account", "limit", "client0", "default", "vcpus=unlimited")
		busy, other := newLoader(s, 0), newLoader(s, 1)
		other.do("sqs:CreateQueue", "QueueName", "probe")
		other.send() // creates the messages database
		var runs []func()
		for _, l := range all {
			runs = append(runs, l.prepare(busy))
		}
		s.fill(0)
		other.probe(&idle[0])
		other.probe(&idle[1])
		other.probe(&loaded, runs...)
		peak, refused = max(peak, s.memory(s.front.cmd, "VmHWM:")), refused+float64(busy.refused.Load())
		s.front.stop(syscall.SIGKILL)
	}
	if peak > loadMemory>>20 {
		b.Errorf("the front end has used %.0f MiB", peak)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(peak, "MiB-peak")
	b.ReportMetric(refused/float64(b.N), "refused")
	for n, name := range []string{"launch", "send"} {
		b.ReportMetric(loaded.p99(n), name+"-p99-ms")
		b.ReportMetric(loaded.p99(n)/min(idle[0].p99(n), idle[1].p99(n)), name+"-x-idle")
	}
}

// latencies are those of launches and of sends, in milliseconds.
type latencies [2][]float64

func (l *latencies) p99(kind int) float64 {
	slices.Sort(l[kind])
	return l[kind][len(l[kind])*99/100]
}

// A loader is an account whose calls may be made concurrently.
type loader struct {
	*account
	site    *simulator
	image   string
	groups  int // that addRules has made
	client  *http.Client
	refused atomic.Int64
}

func newLoader(s *simulator, n int) *loader {
	return &loader{account: s.accounts[n], site: s, image: s.images[n],
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 200}}}
}

// request returns a function that calls an action, whose members are pairs of name and value.
func (t *loader) request(action string, members ...any) func(context.Context) (string, error) {
	return t.requestWith(io.ReadAll, action, members...)
}

// requestWith is request for a client that reads a successful response in its own way.
func (t *loader) requestWith(
	read func(io.Reader) ([]byte, error), action string, members ...any,
) func(context.Context) (string, error) {
	service, name, _ := strings.Cut(action, ":")
	api := catalog.Find(service)
	form, object := url.Values{"Action": {name}, "Version": {api.Version}}, map[string]any{}
	for pair := range slices.Chunk(members, 2) {
		form.Set(pair[0].(string), fmt.Sprint(pair[1]))
		object[pair[0].(string)] = pair[1]
	}
	body, header := form.Encode(), http.Header{}
	if api.Target != "" {
		text, err := json.Marshal(object)
		t.c.must(err)
		body, header = string(text), http.Header{"X-Amz-Target": {api.Target + "." + name}}
	}
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
	return func(ctx context.Context) (string, error) {
		r, err := http.NewRequestWithContext(ctx, "POST", t.Endpoint, strings.NewReader(body))
		if err != nil {
			return "", err
		}
		r.Header = header.Clone()
		sigv4test.SignFor(api.Name, r, sum, t.AccessKeyID, t.SecretAccessKey)
		return t.exchange(action, r, read)
	}
}

func (t *loader) exchange(action string, r *http.Request, read func(io.Reader) ([]byte, error)) (string, error) {
	resp, err := t.client.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		answer, _ := io.ReadAll(resp.Body)
		return string(answer), fmt.Errorf("%s: %s: %.400s", action, resp.Status, answer)
	}
	answer, err := read(resp.Body)
	return string(answer), err
}

// do makes a call that must succeed.
func (t *loader) do(action string, members ...any) string {
	answer, err := t.request(action, members...)(t.c.t.Context())
	if err != nil && !t.c.t.Failed() {
		t.c.t.Error(err)
	}
	return answer
}

// burst makes n calls at once, which may be throttled or exceed a limit.
func (t *loader) burst(ctx context.Context, n int, action string, members ...any) {
	t.atOnce(ctx, n, t.request(action, members...))
}

func (t *loader) atOnce(ctx context.Context, n int, call func(context.Context) (string, error)) {
	loadtest.AtOnce(n, func() {
		switch answer, err := call(ctx); {
		case err == nil || ctx.Err() != nil || t.c.t.Failed():
		case strings.Contains(answer, "Throttl"), strings.Contains(answer, "LimitExceeded"),
			strings.Contains(answer, "SlowDown"), strings.Contains(answer, "comparisons-per-event"):
			t.refused.Add(1)
		default:
			t.c.t.Error(err)
		}
	})
}

func (t *loader) send() {
	t.do("sqs:SendMessage", "QueueUrl", t.queueURL("probe"), "MessageBody", "hello")
}

// probe launches and sends at a fixed rate until the runs have ended.
func (t *loader) probe(into *latencies, runs ...func()) {
	var running, probes sync.WaitGroup
	for _, run := range append(runs, func() { time.Sleep(loadTime) }) {
		running.Go(run)
	}
	var ended atomic.Bool
	probes.Go(func() {
		running.Wait()
		ended.Store(true)
	})
	var mu sync.Mutex
	for n, ticks := 0, time.Tick(probeEvery); !ended.Load() && !t.c.t.Failed(); n++ {
		<-ticks
		probes.Go(func() {
			start := time.Now()
			if n%2 == 1 {
				t.send()
			} else {
				t.do("ec2:RunInstances", "ImageId", t.image, "InstanceType", "t2.nano", "MinCount", 1, "MaxCount", 1,
					"Placement.AvailabilityZone", fmt.Sprintf("%s%c", region, 'a'+n/2%launchZones))
			}
			mu.Lock()
			defer mu.Unlock()
			into[n%2] = append(into[n%2], 1000*time.Since(start).Seconds())
		})
	}
	if probes.Wait(); t.c.t.Failed() {
		t.c.t.FailNow()
	}
}

// until repeats a call until done accepts its answer, so that a load includes its background work.
func (t *loader) until(done func(answer string) bool, action string, members ...any) {
	call, answer := t.request(action, members...), ""
	for start := time.Now(); !t.c.t.Failed(); time.Sleep(time.Second) {
		t.atOnce(t.c.t.Context(), 1, func(ctx context.Context) (_ string, err error) { // slow readers may throttle it
			answer, err = call(ctx)
			return answer, err
		})
		if done(answer) {
			return
		}
		if time.Since(start) > 10*time.Minute {
			t.c.t.Errorf("%s %v shows no end of the load", action, members)
		}
	}
}

func (t *loader) upload(bucket, template string) string {
	t.call("s3", "PUT", "/"+bucket, nil)
	t.call("s3", "PUT", "/"+bucket+"/template", []byte(template))
	return "s3://" + bucket + "/template"
}

func (t *loader) nestedStacks() func() {
	parent := loadtest.Parent(t.upload("nested", loadtest.Template(loadtest.Handle, 190)), 190)
	return func() {
		for try := 0; try < 5; try++ { // among the other loads, it may be throttled
			t.burst(t.c.t.Context(), 1, "cloudformation:CreateStack", "StackName", "parent", "TemplateBody", parent)
			if _, err := t.request("cloudformation:DescribeStacks", "StackName", "parent")(t.c.t.Context()); err == nil {
				break
			}
		}
		t.until(func(answer string) bool { return strings.Contains(answer, "CREATE_COMPLETE") },
			"cloudformation:DescribeStacks", "StackName", "parent")
	}
}

func (t *loader) waitingStacks() func() {
	location := t.upload("waiting", loadtest.Template(loadtest.Waiting, 110))
	return func() {
		for n := range 200 {
			t.burst(t.c.t.Context(), 1, "cloudformation:CreateStack", "StackName", fmt.Sprint("s", n), "TemplateURL", location)
		}
	}
}

func (t *loader) validations() func() {
	location := t.upload("validated", loadtest.YAML(loadtest.Template(loadtest.Handle, 180)))
	return func() { t.burst(t.c.t.Context(), 50, "cloudformation:ValidateTemplate", "TemplateURL", location) }
}

func (t *loader) fanOut() func() {
	topic := t.arnOf("sns", "wide")
	t.do("sns:CreateTopic", "Name", "wide")
	for n := range 100 {
		name := fmt.Sprint("q", n)
		t.do("sqs:CreateQueue", "QueueName", name, "Attributes", map[string]string{"Policy": `{"Statement": [{
			"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"}, "Action": "sqs:*", "Resource": "*"}]}`})
		t.do("sns:Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", t.arnOf("sqs", name))
	}
	return func() {
		t.burst(t.c.t.Context(), 40, "sns:Publish", "TopicArn", topic, "Message", strings.Repeat("x", 250_000))
		db, err := sqlite.Open(t.c.path("front/messages.db"), waitMax)
		t.c.must(err)
		defer db.Close()
		for pending := true; pending && !t.c.t.Failed(); time.Sleep(time.Second) {
			t.c.must(db.Row(`SELECT EXISTS (SELECT 1 FROM delivery WHERE attempts = 0)`).Scan(&pending))
		}
	}
}

// logLines returns the members of PutLogEvents for lines of 500 hexadecimal digits.
func logLines(group string, n int) []any {
	line := map[string]any{"timestamp": time.Now().UnixMilli(), "message": fmt.Sprintf("%x", pattern(1, 250))}
	return []any{"logGroupName", group, "logStreamName", "s", "logEvents", slices.Repeat([]any{line}, n)}
}

func (t *loader) addLog(group string, megabytes int) {
	t.do("logs:CreateLogGroup", "logGroupName", group)
	t.do("logs:CreateLogStream", "logGroupName", group, "logStreamName", "s")
	for range 2 * megabytes {
		t.do("logs:PutLogEvents", logLines(group, 1000)...)
	}
}

// costlyPattern has no literal text, so that no shortcut avoids its work.
const costlyPattern = "%[0-9a-f].{0,200}[XY]%"

func (t *loader) costlySearch() func() {
	t.addLog("searched", 30)
	return func() {
		for _, p := range []string{"%.{0,200}ERROR%", "%[0-9a-f]{64}-x%", costlyPattern, costlyPattern} {
			t.burst(t.c.t.Context(), 1, "logs:FilterLogEvents", "logGroupName", "searched", "filterPattern", p)
		}
	}
}

func (t *loader) metricFilters() func() {
	patterns := map[string]string{"filtered": "%.{0,200}ERROR%", "costly": costlyPattern}
	for group, p := range patterns {
		t.addLog(group, 0)
		for n := range 5 {
			t.do("logs:PutMetricFilter", "logGroupName", group, "filterName", fmt.Sprint(n), "filterPattern", p,
				"metricTransformations", []any{map[string]string{"metricName": "m", "metricNamespace": "n", "metricValue": "1"}})
		}
	}
	return func() {
		for group := range patterns {
			t.burst(t.c.t.Context(), 2, "logs:PutLogEvents", logLines(group, 200)...)
		}
	}
}

func (t *loader) abandonedSearches() func() {
	t.addLog("abandoned", 30)
	return func() {
		for _, p := range []string{"%.*ERROR.*%", costlyPattern} {
			ctx, cancel := context.WithTimeout(t.c.t.Context(), loadTime/3)
			t.burst(ctx, 40, "logs:FilterLogEvents", "logGroupName", "abandoned", "filterPattern", p)
			cancel()
		}
	}
}

func (t *loader) wildcards() func() {
	for n := range 300 {
		t.do("events:PutRule", "Name", fmt.Sprint("r", n), "EventPattern", loadtest.Wildcards())
	}
	entry := map[string]string{"Source": "app", "DetailType": "test", "Detail": loadtest.Array(10_000)}
	return func() { t.burst(t.c.t.Context(), 1, "events:PutEvents", "Entries", []any{entry}) }
}

func (t *loader) group() func() {
	t.do("autoscaling:CreateLaunchConfiguration", "LaunchConfigurationName", "c", "ImageId", t.image,
		"InstanceType", "t2.nano")
	return func() {
		t.do("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "g", "LaunchConfigurationName", "c",
			"MinSize", 1000, "MaxSize", 1000, "AvailabilityZones.member.1", region+"a")
		t.until(func(answer string) bool { return strings.Count(answer, ">InService<") == 1000 },
			"autoscaling:DescribeAutoScalingGroups")
	}
}
