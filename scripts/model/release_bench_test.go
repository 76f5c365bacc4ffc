package model

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/catalog"
	"eucad/api/sigv4/sigv4test"
)

// The benchmarks in this file compare the binary under test with that of the last release. They measure the CPU time of
// the eucad process in short alternating turns, so that other load on the machine affects both alike.

// bothBinaries returns the binary of the release, or of the commit in EUCAD_BASELINE, and the one under test.
func bothBinaries(b *testing.B) [2]string {
	released := releasedBinary(b, release{commit: cmp.Or(os.Getenv("EUCAD_BASELINE"), lastRelease.commit)})
	current, err := testBinary()
	if err != nil {
		b.Fatal(err)
	}
	return [2]string{released, current}
}

func bothSimulators(b *testing.B) (both [2]*simulator) {
	for side, binary := range bothBinaries(b) {
		both[side] = newSimulator(b, binary)
	}
	return both
}

// alternate measures both sides once per iteration, and reports the mean of the binary under test and its ratio to the
// release's. The median of the iterations' ratios varies less, but leaves out rare work such as garbage collection.
func alternate(b *testing.B, unit string, measure func(side int) float64) {
	alternateAs(b, unit, "x-release", measure)
}

func alternateAs(b *testing.B, unit, ratio string, measure func(side int) float64) {
	measure(0) // to fill caches and prepare statements
	measure(1)
	var sum [2]float64
	var ratios []float64
	for first := 0; b.Loop(); first = 1 - first {
		var turn [2]float64
		turn[first] = measure(first)
		turn[1-first] = measure(1 - first)
		sum[0], sum[1], ratios = sum[0]+turn[0], sum[1]+turn[1], append(ratios, turn[1]/turn[0])
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "x-median")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(sum[1]/float64(b.N), unit)
	b.ReportMetric(sum[1]/sum[0], ratio)
}

// BenchmarkReleaseLaunches includes the work until the instances are running.
//
// Concurrent launches share a commit, a pass of each controller and a plan for each node. A single client's share
// little, and each commit empties the page caches of SQLite's readers. perf record -g gives a third of that time to
// writing and committing rows, and a fifth to sending plans.
func BenchmarkReleaseLaunches(b *testing.B) {
	both := bothSimulators(b)
	run := func(name string, clients, launches int) {
		b.Run(name, func(b *testing.B) {
			alternate(b, "µs-cpu/launch", func(side int) float64 {
				both[side].t = b
				return both[side].launchBy(clients, launches, 1).cpuEach()
			})
		})
	}
	run("1-client", 1, 15)
	run("8-clients", launchClients, 40)
	for _, s := range both {
		s.t = b
		s.fill(9000 - s.launched)
	}
	run("1-client-among-9000", 1, 15)
}

// BenchmarkReleaseCalls has reads and writes of several services, among them the writes that maintain the indexes of
// listings. Service Quotas stores nothing.
func BenchmarkReleaseCalls(b *testing.B) {
	both := bothSimulators(b)
	var keys [2]struct{ KeyMetadata struct{ KeyID string } }
	var vpcs [2]struct {
		ID string `xml:"vpc>vpcId"`
	}
	for side, s := range both {
		s.launchBy(1, 100, 10)
		s.must(xml.Unmarshal(s.call("ec2:CreateVpc", "CidrBlock=10.0.0.0/16"), &vpcs[side]))
		s.call("secretsmanager:CreateSecret", `{"Name": "first", `+secretValue("0")+`}`) // which creates a key
		s.call("iam:CreateUser", "UserName=ann")
		s.call("ssm:PutParameter", `{"Name": "/app/p", "Type": "String", "Value": "v"}`)
		s.must(json.Unmarshal(s.call("kms:CreateKey", "{}"), &keys[side]))
	}
	for _, s := range both {
		s.fill(0) // waits for the backup that a new key triggers
	}
	const tags = `"Tags": [{"Key": "team", "Value": "web"}, {"Key": "Name", "Value": "n$N"}]`
	const attachment = "UserName=ann&PolicyArn=arn:aws:iam::aws:policy/ReadOnlyAccess"
	const alarm = `"Namespace": "App", "MetricName": "m", "Statistic": "Sum", "Period": 3600, "EvaluationPeriods": 1,
		"Threshold": $N, "ComparisonOperator": "GreaterThanThreshold"`
	const point = `{"Namespace": "App", "MetricData": [{"MetricName": "load", "Value": 1,
		"Dimensions": [{"Name": "Host", "Value": "%s"}]}]}`
	for _, c := range []callCase{
		{action: "ec2:DescribeInstances"},
		{action: "ec2:DescribeSubnets", input: "Filter.1.Name=state&Filter.1.Value.1=available"},
		{action: "iam:TagUser", input: "UserName=ann&Tags.member.1.Key=k&Tags.member.1.Value=$N"},
		{action: "iam:GetUser", input: "UserName=ann"},
		{action: "sts:GetSessionToken"},
		{action: "sts:GetCallerIdentity"},
		{action: "kms:UpdateKeyDescription", input: `{"KeyId": "$KEY", "Description": "$N"}`},
		{action: "kms:Encrypt", input: `{"KeyId": "$KEY", "Plaintext": "c2VjcmV0"}`},
		{action: "ssm:PutParameter", input: `{"Name": "/app/p$N", "Type": "String", "Value": "v"}`},
		{action: "ssm:GetParameter", input: `{"Name": "/app/p"}`},
		{action: "servicequotas:GetServiceQuota", input: `{"ServiceCode": "ec2", "QuotaCode": "L-1216C47A"}`},
		{action: "ec2:CreateTags", input: "ResourceId.1=$VPC&Tag.1.Key=k&Tag.1.Value=$N"},
		{action: "iam:AttachUserPolicy", input: attachment, undo: "iam:DetachUserPolicy"},
		{action: "ssm:PutParameter", variant: "-tagged",
			input: `{"Name": "/app/t$N", "Type": "String", "Value": "v", ` + tags + `}`},
		{action: "ssm:PutParameter", variant: "-overwrite", input: `{"Name": "/app/p", "Value": "$N", "Overwrite": true}`},
		{action: "secretsmanager:CreateSecret", input: `{"Name": "s$N", ` + secretValue("$N") + `}`},
		{action: "secretsmanager:CreateSecret", variant: "-tagged",
			input: `{"Name": "t$N", ` + secretValue("$N") + `, ` + tags + `}`},
		{action: "secretsmanager:PutSecretValue", input: `{"SecretId": "v$TURN", ` + secretValue("$N") + `}`,
			prepare:      "secretsmanager:CreateSecret",
			prepareInput: `{"Name": "v$TURN", "Tags": [{"Key": "team", "Value": "web"}]}`},
		{action: "cloudwatch:PutMetricAlarm", input: `{"AlarmName": "a$N", ` + alarm + `}`},
		{action: "cloudwatch:PutMetricAlarm", variant: "-update", input: `{"AlarmName": "a", ` + alarm + `}`},
		{action: "cloudwatch:PutMetricData", input: fmt.Sprintf(point, "h")},
		{action: "cloudwatch:PutMetricData", variant: "-new-metric", input: fmt.Sprintf(point, "h$N")},
		{action: "events:PutRule", input: `{"Name": "r$N", "EventPattern": "{\"source\": [\"s$N\"]}"}`},
		{action: "events:PutRule", variant: "-update", input: `{"Name": "r", "EventPattern": "{\"source\": [\"s$N\"]}"}`},
	} {
		var sent [2]int // a benchmark's function runs again with -count
		b.Run(c.action+c.variant, func(b *testing.B) {
			alternate(b, "µs-cpu/call", func(side int) float64 {
				both[side].t = b
				return c.measure(both[side], &sent[side], "$KEY", keys[side].KeyMetadata.KeyID, "$VPC", vpcs[side].ID)
			})
		})
	}
}

func secretValue(n string) string {
	return `"SecretString": "v", "ClientRequestToken": "` + strings.Repeat("0", 32) + n + `"`
}

// A callCase is a call that is measured. In its inputs, $N numbers the calls, and $TURN is the same for a whole turn.
type callCase struct {
	action, variant, input string
	undo                   string // follows each call with the same input, and is measured with it
	prepare, prepareInput  string // precedes each turn, and is not measured
}

// measure makes the calls of one turn, and returns the microseconds of CPU time for each. names has pairs of a
// placeholder and its value.
func (c *callCase) measure(s *simulator, sent *int, names ...string) float64 {
	const calls = 30
	fill := strings.NewReplacer(append(names, "$TURN", strconv.Itoa(*sent))...)
	if c.prepare != "" {
		s.call(c.prepare, fill.Replace(c.prepareInput))
	}
	template, before := fill.Replace(c.input), s.cpuTime()
	for range calls {
		*sent++
		input := strings.ReplaceAll(template, "$N", strconv.Itoa(*sent))
		s.call(c.action, input)
		if c.undo != "" {
			s.call(c.undo, input)
		}
	}
	return float64((s.cpuTime() - before).Microseconds()) / calls
}

// BenchmarkReleaseIdle measures a cloud of 300 accounts without requests. Both sides idle during the same seconds, so
// a minute or more includes their periodic work alike.
func BenchmarkReleaseIdle(b *testing.B) {
	const accounts = 300
	both := bothSimulators(b)
	for _, s := range both {
		for n := len(s.accounts); n < accounts; n++ {
			s.eucad("account", "create", fmt.Sprint("idle", n))
		}
		s.fill(0)
	}
	time.Sleep(time.Minute) // for the work that follows the creation
	before := [2]time.Duration{both[0].cpuTime(), both[1].cpuTime()}
	var memory [2]float64
	for b.Loop() {
		time.Sleep(2 * time.Second)
		for side, s := range both {
			memory[side] += s.memory(s.front.cmd, "RssAnon:")
		}
	}
	released, current := both[0].cpuTime()-before[0], both[1].cpuTime()-before[1]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*current.Seconds()/b.Elapsed().Seconds(), "ms-cpu/s")
	b.ReportMetric(current.Seconds()/released.Seconds(), "x-release")
	b.ReportMetric(memory[1]/float64(b.N), "MiB-anonymous")
	b.ReportMetric(memory[1]/memory[0], "memory-x-release")
}

// call calls an action as the first client, and returns the body of its successful response.
func (s *simulator) call(action, input string) []byte {
	service, name, _ := strings.Cut(action, ":")
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	api := catalog.Find(service)
	if api.Target != "" {
		header = http.Header{"Content-Type": {api.JSONType()}, "X-Amz-Target": {api.Target + "." + name}}
	} else {
		input = "Action=" + name + "&Version=" + api.Version + "&" + input
	}
	a := s.accounts[0]
	r, err := http.NewRequest("POST", a.Endpoint, strings.NewReader(input))
	s.must(err)
	r.Header = header
	sigv4test.SignFor(api.Name, r, fmt.Sprintf("%x", sha256.Sum256([]byte(input))), a.AccessKeyID, a.SecretAccessKey)
	resp, err := http.DefaultClient.Do(r)
	s.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if s.must(err); resp.StatusCode != http.StatusOK {
		s.t.Fatalf("%s: %s: %s", action, resp.Status, body)
	}
	return body
}

// BenchmarkReleaseVersion measures eucad --version, which is what every command and process pays at its start.
func BenchmarkReleaseVersion(b *testing.B) {
	binaries := bothBinaries(b)
	b.Run("cpu", func(b *testing.B) {
		alternate(b, "ms-cpu", func(side int) float64 {
			cmd := exec.Command(binaries[side], "--version")
			if err := cmd.Run(); err != nil {
				b.Fatal(err)
			}
			return 1000 * (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		})
	})
	b.Run("memory", func(b *testing.B) {
		c := newCloud(b)
		alternate(b, "MiB-anonymous", func(side int) float64 { return c.memoryOfVersion(binaries[side]) })
	})
}

// memoryOfVersion holds eucad --version at its only write, with a full pipe, and reads its memory then.
func (c *cloud) memoryOfVersion(binary string) float64 {
	r, w, err := os.Pipe()
	c.must(err)
	defer r.Close()
	defer w.Close()
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	c.must(err)
	_, err = w.Write(make([]byte, size))
	c.must(err)
	cmd := exec.Command(binary, "--version")
	cmd.Stdout = w
	c.must(cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	c.await("eucad prints its version", func() error {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", cmd.Process.Pid))
		for _, name := range threads {
			if call, _ := os.ReadFile(name); strings.HasPrefix(string(call), fmt.Sprint(unix.SYS_WRITE, " 0x1 ")) {
				return nil
			}
		}
		return errors.New("no thread is writing")
	})
	return c.memory(cmd, "RssAnon:")
}

// BenchmarkReleaseBinarySize needs two binaries that were built in the same way.
func BenchmarkReleaseBinarySize(b *testing.B) {
	binaries := bothBinaries(b)
	alternate(b, "MiB", func(side int) float64 {
		info, err := os.Stat(binaries[side])
		if err != nil {
			b.Fatal(err)
		}
		return float64(info.Size()) / (1 << 20)
	})
}
