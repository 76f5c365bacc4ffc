package model

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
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

// BenchmarkReleaseCalls has a read and a write of each service. Service Quotas stores nothing.
func BenchmarkReleaseCalls(b *testing.B) {
	both := bothSimulators(b)
	var keys [2]struct{ KeyMetadata struct{ KeyID string } }
	for side, s := range both {
		s.launchBy(1, 100, 10)
		s.call("iam:CreateUser", "UserName=ann")
		s.call("ssm:PutParameter", `{"Name": "/app/p", "Type": "String", "Value": "v"}`)
		s.must(json.Unmarshal(s.call("kms:CreateKey", "{}"), &keys[side]))
	}
	for _, s := range both {
		s.fill(0) // waits for the backup that a new key triggers
	}
	for _, c := range []struct{ action, input string }{
		{"ec2:DescribeInstances", ""},
		{"ec2:DescribeSubnets", "Filter.1.Name=state&Filter.1.Value.1=available"},
		{"iam:TagUser", "UserName=ann&Tags.member.1.Key=k&Tags.member.1.Value=$N"},
		{"iam:GetUser", "UserName=ann"},
		{"sts:GetSessionToken", ""},
		{"sts:GetCallerIdentity", ""},
		{"kms:UpdateKeyDescription", `{"KeyId": "$KEY", "Description": "$N"}`},
		{"kms:Encrypt", `{"KeyId": "$KEY", "Plaintext": "c2VjcmV0"}`},
		{"ssm:PutParameter", `{"Name": "/app/p$N", "Type": "String", "Value": "v"}`},
		{"ssm:GetParameter", `{"Name": "/app/p"}`},
		{"servicequotas:GetServiceQuota", `{"ServiceCode": "ec2", "QuotaCode": "L-1216C47A"}`},
	} {
		b.Run(c.action, func(b *testing.B) {
			const calls = 30
			var sent [2]int
			alternate(b, "µs-cpu/call", func(side int) float64 {
				s, input := both[side], strings.ReplaceAll(c.input, "$KEY", keys[side].KeyMetadata.KeyID)
				s.t = b
				before := s.cpuTime()
				for range calls {
					sent[side]++
					s.call(c.action, strings.ReplaceAll(input, "$N", strconv.Itoa(sent[side])))
				}
				return float64((s.cpuTime() - before).Microseconds()) / calls
			})
		})
	}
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
	for b.Loop() {
		time.Sleep(2 * time.Second)
	}
	released, current := both[0].cpuTime()-before[0], both[1].cpuTime()-before[1]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*current.Seconds()/b.Elapsed().Seconds(), "ms-cpu/s")
	b.ReportMetric(current.Seconds()/released.Seconds(), "x-release")
}

var (
	queryVersions = map[string]string{"ec2": "2016-11-15", "iam": "2010-05-08", "sts": "2011-06-15"}
	jsonTargets   = map[string]string{"kms": "TrentService", "ssm": "AmazonSSM", "servicequotas": "ServiceQuotasV20190624"}
)

// call calls an action as the first client, and returns the body of its successful response.
func (s *simulator) call(action, input string) []byte {
	service, name, _ := strings.Cut(action, ":")
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	if target, ok := jsonTargets[service]; ok {
		header = http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {target + "." + name}}
	} else {
		input = "Action=" + name + "&Version=" + queryVersions[service] + "&" + input
	}
	a := s.accounts[0]
	r, err := http.NewRequest("POST", a.Endpoint, strings.NewReader(input))
	s.must(err)
	r.Header = header
	sigv4test.SignFor(service, r, fmt.Sprintf("%x", sha256.Sum256([]byte(input))), a.AccessKeyID, a.SecretAccessKey)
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
