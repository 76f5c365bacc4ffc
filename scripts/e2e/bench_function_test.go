package e2e

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"eucad/api/sigv4/sigv4test"
)

const emulatorDir = "testdata/functions/emulator"

// A functionBench calls the function "measured" as an IAM user who may do nothing else.
type functionBench struct {
	*functionHost
	client        *http.Client
	keyID, secret string
	peer          string // the name of the guest that is not eucad's side, if there is one
	sent, changes int
}

func newFunctionBench(b *testing.B) *functionBench {
	f := &functionBench{functionHost: newFunctionHost(b, "python3.13")}
	f.client = f.httpClient()
	f.text("iam create-user --user-name caller")
	f.text("iam put-user-policy --user-name caller --policy-name invoke --policy-document", `{"Version": "2012-10-17",
		"Statement": [{"Effect": "Allow", "Action": "lambda:InvokeFunction", "Resource": "arn:aws:lambda:*:*:*"}]}`)
	f.keyID, f.secret, _ = strings.Cut(
		f.text("iam create-access-key --user-name caller --query AccessKey.[AccessKeyId,SecretAccessKey]"), "\t")
	return f
}

func (f *functionBench) createMeasured() {
	f.create("measured", "python3.13", "measured.py", fileText(f.t, emulatorDir+"/measured.py"))
}

// change gives the function a new revision, which ends its guest. It starts a spare guest if there is none.
func (f *functionBench) change() {
	f.changes++
	f.text("lambda update-function-configuration --function-name measured --environment",
		fmt.Sprintf("Variables={CHANGE=%d}", f.changes))
}

func (f *functionBench) post(endpoint, function, event string) (string, error) {
	r, err := http.NewRequest("POST", endpoint+"/2015-03-31/functions/"+function+"/invocations", strings.NewReader(event))
	if err != nil {
		return "", err
	}
	if endpoint == url {
		sigv4test.SignFor("lambda", r, fmt.Sprintf("%x", sha256.Sum256([]byte(event))), f.keyID, f.secret)
	}
	resp, err := f.client.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

// echo makes a call of measured.py, and checks its answer.
func (f *functionBench) echo(endpoint, function string) {
	f.sent++
	event := fmt.Sprintf(`{"n": %d}`, f.sent)
	if got, err := f.post(endpoint, function, event); got != event {
		f.t.Fatalf("%s answers %s with %q, %v", endpoint, event, got, err)
	}
}

func (f *functionBench) call() { f.echo(url, "measured") }

// cpuTimes are those of a machine's processes, including the ones that have ended.
type cpuTimes struct {
	ours, peer time.Duration // the peer's guest, and everything else
	qemu       time.Duration // the part of ours that running guests have used
}

func (f *functionBench) cpuTimes() (c cpuTimes) {
	all, err := procfs.AllProcs()
	if err != nil {
		f.t.Fatal(err)
	}
	namespace := func(pid int) string {
		name, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", pid))
		return name
	}
	machine := namespace(f.Pid())
	for _, p := range all {
		if namespace(p.PID) != machine {
			continue
		}
		used, _ := processTime(p) // if it has just ended, its parent has its time
		args, _ := p.CmdLine()
		line := strings.Join(args, " ")
		switch _, guest, isGuest := strings.Cut(line, " -name guest="); {
		case strings.Contains(line, "testdata/aws.py"): // a client
		case !isGuest:
			c.ours += used
		case strings.HasPrefix(guest, f.peer+","):
			c.peer += used
		default:
			c.ours, c.qemu = c.ours+used, c.qemu+used
		}
	}
	return c
}

// running returns the names of the guests. Unlike virsh, it gives libvirtd no work.
func (f *functionBench) running() (names []string) {
	files, _ := filepath.Glob(f.Root() + "/run/libvirt/qemu/i-*.pid") // the pattern is valid
	for _, file := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(file), ".pid"))
	}
	return names
}

// settle waits until the machine has that many guests and is idle. It returns the times from when it became idle.
func (f *functionBench) settle(guests int) (c cpuTimes) {
	const window = time.Second
	f.eventually(fmt.Sprintf("the machine is idle with %d guests", guests), func() error {
		c = f.cpuTimes()
		time.Sleep(window)
		after, names := f.cpuTimes(), f.running()
		if used := after.ours + after.peer - c.ours - c.peer; used.Abs() > window/10 || len(names) != guests {
			return fmt.Errorf("it has used %s in %s, and runs %q", used, window, names)
		}
		return nil
	})
	return c
}

// storeWritten returns when the store had its last commit.
func (f *functionBench) storeWritten() time.Time {
	info, err := os.Stat(filepath.Join(f.dir, "eucad.db-wal"))
	if err != nil {
		f.t.Fatal(err)
	}
	return info.ModTime()
}

// startEmulator returns the endpoint of AWS's runtime interface emulator. It runs during one long call of a function,
// so its guest, Python and boto3 equal eucad's. A Network Load Balancer forwards to it within the kernel.
func (f *functionBench) startEmulator() (endpoint string) {
	binary := f.buildProgram(emulatorDir, "github.com/aws/aws-lambda-runtime-interface-emulator/cmd/aws-lambda-rie")
	subnets, group := f.webNetwork()
	subnet := strings.Fields(subnets)[0]
	f.text("ec2 authorize-security-group-ingress --protocol tcp --port 8080 --cidr 0.0.0.0/0 --group-id", group)
	f.text("lambda create-function --function-name peer --runtime python3.13 --handler peer.handler --timeout 900 "+
		"--memory-size 768 --role "+f.role+" --vpc-config SubnetIds="+subnet+",SecurityGroupIds="+group, "--zip-file",
		f.zipArgument("aws-lambda-rie", binary, "peer.py", fileText(f.t, emulatorDir+"/peer.py"),
			"measured.py", fileText(f.t, emulatorDir+"/measured.py")))
	go f.post(url, "peer", "{}") // it ends with the machine
	f.logHas("peer", "exec '")
	f.peer = f.running()[0]

	const interfaces = "ec2 describe-network-interfaces --filters Name=interface-type,Values="
	targets := f.text("elbv2 create-target-group --name peer --protocol TCP --port 8080 --target-type ip "+
		"--query TargetGroups[0].TargetGroupArn --vpc-id", f.text("ec2 describe-vpcs --query Vpcs[0].VpcId"))
	f.text("elbv2 register-targets --target-group-arn "+targets+" --targets",
		"Id="+f.text(interfaces+"lambda --query NetworkInterfaces[0].PrivateIpAddress"))
	balancer := f.text("elbv2 create-load-balancer --name peer --type network --query LoadBalancers[0].LoadBalancerArn "+
		"--subnets", subnet)
	f.text("elbv2 create-listener --protocol TCP --port 80 --load-balancer-arn "+balancer+" --default-actions",
		"Type=forward,TargetGroupArn="+targets)
	endpoint = "http://" + f.text(interfaces+"network_load_balancer --query NetworkInterfaces[0].Association.PublicIp")
	f.awaitEmulator(endpoint)
	return endpoint
}

// awaitEmulator leaves a connection open, and starts no runtime.
func (f *functionBench) awaitEmulator(endpoint string) {
	f.eventually("the emulator listens", func() error {
		_, err := f.post(endpoint, "none", "")
		return err
	})
}

// BenchmarkFunctionCalls compares calls through eucad's API with those of AWS's emulator, in turns. eucad's CPU time is
// that of all processes on its host, and the peer's only that of its QEMU.
func BenchmarkFunctionCalls(b *testing.B) {
	f := newFunctionBench(b)
	emulator := f.startEmulator()
	callPeer := func() { f.echo(emulator, "function") }
	callPeer() // fills its guest's page cache
	f.createMeasured()
	const withSpare, withFunction = 2, 3 // guests

	b.Run("cold", func(b *testing.B) {
		var ours, peer struct{ wall, cpu []time.Duration }
		for b.Loop() {
			f.post(emulator, "function", `"restart"`) // gets no answer
			f.awaitEmulator(emulator)
			f.change()
			f.settle(withSpare)
			before, start := f.cpuTimes(), time.Now()
			callPeer()
			peer.wall, peer.cpu = append(peer.wall, time.Since(start)), append(peer.cpu, f.cpuTimes().peer-before.peer)
			before, start = f.cpuTimes(), time.Now()
			f.call()
			ours.wall, ours.cpu = append(ours.wall, time.Since(start)), append(ours.cpu, f.cpuTimes().ours-before.ours)
		}
		b.ReportMetric(0, "ns/op")
		reportMedians(b, "ms", "peer", ours.wall, peer.wall)
		reportMedians(b, "ms-cpu", "peer-cpu", ours.cpu, peer.cpu)
	})

	b.Run("warm", func(b *testing.B) {
		const calls = 50 // in a turn
		turn := func(call func()) cpuTimes {
			before := f.cpuTimes()
			for range calls {
				call()
			}
			time.Sleep(300 * time.Millisecond) // until the last lines are in CloudWatch Logs
			after := f.cpuTimes()
			return cpuTimes{(after.ours - before.ours) / calls, (after.peer - before.peer) / calls,
				(after.qemu - before.qemu) / calls}
		}
		turn(f.call)
		turn(callPeer)
		f.settle(withFunction)
		var ours, qemu, peer []time.Duration
		commits, written := 0, f.storeWritten()
		for b.Loop() {
			peer = append(peer, turn(callPeer).peer)
			c := turn(func() {
				if f.call(); !f.storeWritten().Equal(written) {
					commits, written = commits+1, f.storeWritten()
				}
			})
			ours, qemu = append(ours, c.ours), append(qemu, c.qemu)
		}
		f.logHas("measured", fmt.Sprint("measured ", f.sent))
		if commits > b.N*calls/20 { // the node's reports and the usage ledger commit now and then
			b.Errorf("the store had %d commits during %d warm calls", commits, b.N*calls)
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(commits)/float64(b.N*calls), "commits/call")
		b.ReportMetric(milliseconds(median(qemu)), "qemu-ms-cpu")
		reportMedians(b, "ms-cpu", "peer-cpu", ours, peer)
	})
}

// BenchmarkFunctionTemplate compares the CPU time of all that a host does for a spare guest with Python, from the call
// that causes it until the host is idle again. One host has a template, and the other cannot save any.
func BenchmarkFunctionTemplate(b *testing.B) {
	clones, boots := newFunctionBench(b), newFunctionBench(b)
	if err := os.WriteFile(filepath.Join(boots.dir, "node/templates"), nil, 0o600); err != nil {
		b.Fatal(err)
	}
	sides := []*functionBench{clones, boots}
	for _, f := range sides {
		f.createMeasured()
		f.settle(1)
	}
	var all, qemu [2][]time.Duration
	for b.Loop() {
		for side, f := range sides {
			f.ok("virsh", "destroy", f.running()[0])
			f.settle(0)
			before := f.cpuTimes()
			f.change()
			after := f.settle(1)
			all[side], qemu[side] = append(all[side], after.ours-before.ours), append(qemu[side], after.qemu)
		}
	}
	for _, f := range sides {
		f.call()
	}
	if strings.Contains(clones.log.String(), "template") || !strings.Contains(boots.log.String(), "save a template") {
		b.Error("the hosts have not started their guests as intended")
	}
	b.ReportMetric(0, "ns/op")
	reportMedians(b, "ms-cpu", "boot", all[0], all[1])
	reportMedians(b, "qemu-ms-cpu", "boot-qemu", qemu[0], qemu[1])
}

func reportMedians(b *testing.B, unit, other string, ours, theirs []time.Duration) {
	b.ReportMetric(milliseconds(median(ours)), unit)
	b.ReportMetric(milliseconds(median(theirs)), other+"-ms")
	b.ReportMetric(float64(median(ours))/float64(median(theirs)), "x-"+other)
}

func milliseconds(d time.Duration) float64 { return 1000 * d.Seconds() }
