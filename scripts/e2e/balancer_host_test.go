package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// workerPIDs lists the live workers of a test's host, which has its own PID namespace.
const workerPIDs = "pgrep -f '[b]alancer-worker eni-'"

// An alb is an Application Load Balancer in the default VPC, whose port 80 answers "fixed".
type alb struct {
	*machine
	arn, addr string
}

// text runs a line of AWS's command line, which must succeed.
func (m *machine) text(line string, more ...string) string {
	m.t.Helper()
	out, err := m.aws(append(strings.Fields("--output text "+line), more...)...)
	if err != nil {
		m.t.Fatalf("aws %s: %v\n%s", line, err, out)
	}
	return out
}

func fixedResponse(body string) string {
	return "Type=fixed-response,FixedResponseConfig={StatusCode=200,ContentType=text/plain,MessageBody=" + body + "}"
}

// webNetwork returns the default subnets, and a new security group that admits web clients.
func (m *machine) webNetwork() (subnets, group string) {
	group = m.text("ec2 create-security-group --group-name web --description web --query GroupId")
	m.text("ec2 authorize-security-group-ingress --protocol tcp --port 80-443 --cidr 0.0.0.0/0 --group-id", group)
	return m.text("ec2 describe-subnets --query Subnets[].SubnetId"), group
}

func (m *machine) newALB(subnets, group string) alb {
	m.t.Helper()
	b := alb{machine: m, arn: m.text("elbv2 create-load-balancer --name web --query LoadBalancers[0].LoadBalancerArn "+
		"--subnets "+subnets+" --security-groups", group)}
	m.text("elbv2 create-listener --protocol HTTP --port 80 --load-balancer-arn", b.arn,
		"--default-actions", fixedResponse("fixed"))
	b.addr = m.text("ec2 describe-network-interfaces --query NetworkInterfaces[0].Association.PublicIp --filters",
		"Name=description,Values=ELB app/"+strings.SplitAfter(b.arn, "/app/")[1])
	b.answers("fixed", b.addr)
	return b
}

// answers waits until curl prints want.
func (b alb) answers(want string, args ...string) {
	b.t.Helper()
	b.eventually("the balancer answers "+want, func() error {
		got, _ := b.try("curl", append([]string{"-sS", "--noproxy", "*", "-m", "30", "--connect-timeout", "1"}, args...)...)
		if got != want {
			return errors.New(got)
		}
		return nil
	})
}

// load requests each URL over and over, with the query "load", and fails the test unless all requests succeed. progress
// waits for more of them, and stop returns their number.
func (b alb) load(urls ...string) (progress func(), stop func() int) {
	const perConnection = 20
	var clients sync.WaitGroup
	var connections atomic.Int64
	var stopped atomic.Bool
	for _, u := range urls {
		clients.Go(func() {
			for ; !stopped.Load(); connections.Add(1) {
				out, err := b.try("curl", "-fksS", "--noproxy", "*", "--fail-early", "-m", "60",
					fmt.Sprintf("%s?load[1-%d]", u, perConnection))
				if err != nil {
					b.t.Errorf("%s under load: %v: %s", u, err, out)
					return
				}
			}
		})
	}
	stop = func() int { stopped.Store(true); clients.Wait(); return int(connections.Load()) * perConnection }
	b.t.Cleanup(func() { stop() })
	return func() {
		goal := connections.Load() + 3*int64(len(urls))
		tier.WaitUntil(b.t, "more requests", func() bool { return connections.Load() > goal || b.t.Failed() })
	}, stop
}

// importCertificate returns the ARN of a new certificate for the balancer's address, which it writes to file.
func (b alb) importCertificate(file string, more ...string) string {
	b.ok("sh", "-c", `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web.example.com \
		-addext subjectAltName=DNS:web.example.com,IP:$1 -keyout $0.key -out $0`, file, b.addr)
	return b.text(fmt.Sprintf("acm import-certificate --query CertificateArn --certificate fileb://%s "+
		"--private-key fileb://%[1]s.key", file), more...)
}

// awaitNewWorker waits until list prints one process ID, which is not old.
func (b alb) awaitNewWorker(old string, list func() string) (pid string) {
	b.t.Helper()
	tier.WaitUntil(b.t, "worker "+old+" is replaced", func() bool {
		pid = list()
		return len(strings.Fields(pid)) == 1 && pid != old
	})
	return pid
}

func (h *host) workers() string { return h.ok("sh", "-c", workerPIDs+" || true") }

// workerMiB returns the anonymous memory of the host's only worker.
func (h *host) workerMiB() float64 {
	var kib float64
	if _, err := fmt.Sscanf(h.ok("grep", "RssAnon", "/proc/"+h.workers()+"/status"), "RssAnon: %f", &kib); err != nil {
		h.t.Fatal(err)
	}
	return kib / 1024
}

func TestBalancerOnOneHost(t *testing.T) {
	tier.Require(t, tier.Guests, tier.Smoke)
	t.Parallel()
	h := newHost(t)
	subnets, web := h.webNetwork()
	b := h.newALB(subnets, web)
	if mib := h.workerMiB(); mib > 8 {
		t.Errorf("the idle worker has %.1f MiB of anonymous memory", mib)
	}
	h.text("s3api create-bucket --bucket logs")
	h.text("s3api put-bucket-policy --bucket logs --policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",
		"Principal":{"Service":"logdelivery.elasticloadbalancing.amazonaws.com"},
		"Action":"s3:PutObject","Resource":"arn:aws:s3:::logs/*"}]}`)
	h.text("elbv2 modify-load-balancer-attributes --attributes Key=access_logs.s3.enabled,Value=true "+
		"Key=access_logs.s3.bucket,Value=logs --load-balancer-arn", b.arn)

	key, ssh := h.access(h.Dir)
	g := h.newGuest(h.importDirectBoot("--dir", h.dir), key, ssh)
	g.sh("mkdir /www; echo guest >/www/index.html; httpd -h /www")
	targets := h.text("elbv2 create-target-group --name web --protocol HTTP --port 80 --health-check-interval-seconds 5 "+
		"--health-check-timeout-seconds 2 --healthy-threshold-count 2 --query TargetGroups[0].TargetGroupArn --vpc-id",
		h.text("ec2 describe-vpcs --query Vpcs[0].VpcId"))
	h.text("elbv2 register-targets --target-group-arn", targets, "--targets", "Id="+g.id)
	pem, site := filepath.Join(h.Dir, "web.pem"), "https://"+b.addr+"/"
	certificate := b.importCertificate(pem)
	listener := h.text("elbv2 create-listener --protocol HTTPS --port 443 --query Listeners[0].ListenerArn",
		"--load-balancer-arn", b.arn, "--certificates", "CertificateArn="+certificate,
		"--default-actions", "Type=forward,TargetGroupArn="+targets)
	rule := h.text("elbv2 create-rule --priority 1 --conditions Field=path-pattern,Values=/rule --query Rules[0].RuleArn",
		"--listener-arn", listener, "--actions", fixedResponse("one"))
	health := func() string {
		return h.text("elbv2 describe-target-health --query TargetHealthDescriptions[0].TargetHealth.[State,Reason]",
			"--target-group-arn", targets)
	}
	tier.WaitUntil(t, "the check is blocked", func() bool { return health() == "unhealthy\tTarget.Timeout" })
	h.text("ec2 authorize-security-group-ingress --protocol tcp --port 80 --group-id", ssh, "--source-group", web)
	tier.WaitUntil(t, "the check passes", func() bool { return health() == "healthy\tNone" })
	b.answers("guest", "--cacert", pem, site)

	worker := h.workers()
	progress, stop := b.load(site, site+"rule", b.addr+"/")
	h.stop(syscall.SIGTERM)
	progress()
	h.start()
	h.text("elbv2 modify-rule --rule-arn", rule, "--actions", fixedResponse("two"))
	b.answers("two", "--cacert", pem, site+"rule")
	b.importCertificate(pem, "--certificate-arn", certificate)
	b.answers("guest", "--cacert", pem, site)
	if now := h.workers(); now != worker {
		t.Errorf("the worker is %s after a restart and two changes, want %s", now, worker)
	}

	h.stop(syscall.SIGTERM)
	next := filepath.Join(t.TempDir(), "eucad")
	h.ok("install", "-m", "0700", h.eucad, next)
	h.eucad = next
	h.start()
	worker = b.awaitNewWorker(worker, h.workers)
	progress()
	requests := stop()
	tier.WaitUntil(t, "the worker returns its memory", func() bool { return h.workerMiB() <= 8 })
	t.Logf("the worker has %.1f MiB after %d requests", h.workerMiB(), requests)

	h.text("elbv2 delete-load-balancer --load-balancer-arn", b.arn)
	h.eventually("each request is logged once", func() error {
		h.text("s3 sync s3://logs", h.Dir+"/logs")
		logged, _ := h.try("sh", "-c", `find $0/logs -name '*.log.gz' -exec zcat {} + | grep -c '?load'`, h.Dir)
		if logged != fmt.Sprint(requests) {
			return fmt.Errorf("%s of %d", logged, requests)
		}
		return nil
	})
	if found := regexp.MustCompile(`.*(PRIVATE KEY|level=ERROR.*balancer).*`).FindString(h.said()); found != "" {
		t.Errorf("eucad logged: %s", found)
	}
	h.terminate(g.id)
	h.clean()

	b = h.newALB(subnets, web)
	h.ok("kill", "-KILL", b.awaitNewWorker(worker, h.workers))
	b.answers("fixed", b.addr)
	h.stop(syscall.SIGTERM)
	h.ok(h.eucad, "purge", "--yes", "--dir", h.dir)
	if left := h.workers() + h.ok("sh", "-c", "ip netns; ls /run/eucad-balancers"); left != "" {
		t.Errorf("a purge left: %s", left)
	}
}

func TestBalancerAfterRebootWithoutFrontEnd(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, `host outside -
host first  eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head --mesh off
host second eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774 --mesh off
`)
	front, second := l.front("first"), l.host("second")
	front.ok("eucad", "node", "cordon", "first")
	b := front.newALB(front.webNetwork())
	second.eventually("the plan is saved", func() error {
		_, err := second.try("grep", "-q", "fixed", "/run/eucad/node/plan.json")
		return err
	})
	l.do("kill", "first")
	l.do("crash", "second")
	l.do("boot", "second")
	b.answers("fixed", b.addr)
}

func TestBalancerUnderSystemd(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	l, head := newHead(t, servers(0))
	balancerUnderSystemd(t, l.front("head"), head)
}

// balancerUnderSystemd runs a worker from the packaged service of server, and restarts and upgrades that under load.
func balancerUnderSystemd(t *testing.T, api, server *machine) {
	subnets, group := api.webNetwork()
	b := api.newALB(strings.Fields(subnets)[0], group) // each zone would have a worker
	workers := func() string { return server.ok(workerPIDs + " || true") }
	worker := workers()
	facts := server.ok("cd /proc/" + worker + "; cat status cgroup; systemctl show 'eucad-balancer-*.scope'")
	for _, want := range []string{"CapPrm:\t0000000000000000", "NoNewPrivs:\t1", "/eucad-balancers.slice/",
		"MemoryMax=536870912", "CPUQuotaPerSecUSec=2s", "TasksMax=128"} {
		if !strings.Contains(facts, want) {
			t.Errorf("the worker lacks %q:\n%s", want, facts)
		}
	}
	progress, stop := b.load(b.addr + "/")
	server.ok("systemctl stop eucad")
	progress()
	server.ok("systemctl start eucad")
	api.eventually("eucad answers", func() error { _, err := api.aws("elbv2", "describe-load-balancers"); return err })
	api.text("elbv2 create-listener --protocol HTTP --port 81 --load-balancer-arn", b.arn,
		"--default-actions", fixedResponse("new"))
	if b.answers("new", b.addr+":81"); workers() != worker {
		t.Errorf("worker %s did not survive a restart", worker)
	}
	server.ok("cd /usr/bin; cp -a eucad eucad.new; mv eucad.new eucad; systemctl restart eucad")
	b.awaitNewWorker(worker, workers)
	progress()
	stop()
	api.text("elbv2 delete-load-balancer --load-balancer-arn", b.arn)
	tier.WaitUntil(t, "the worker and its scope are gone", func() bool {
		return workers()+server.ok("systemctl list-units --all --no-legend 'eucad-balancer-*.scope'") == ""
	})
}

// BenchmarkBalancerStart compares the time from CreateLoadBalancer to the first response with that from RunInstances to
// the test guest's SSH. Both include the AWS CLI's time.
func BenchmarkBalancerStart(b *testing.B) {
	h := newHost(b)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, ssh := h.access(h.Dir)
	subnets, web := h.webNetwork()
	var starts, boots []time.Duration
	var mib float64
	for b.Loop() {
		begin := time.Now()
		lb := h.newALB(subnets, web)
		starts, begin = append(starts, time.Since(begin)), time.Now()
		g := h.newGuest(image, key, ssh)
		boots, mib = append(boots, time.Since(begin)), max(mib, h.workerMiB())
		h.text("elbv2 delete-load-balancer --load-balancer-arn", lb.arn)
		h.terminate(g.id)
		h.clean()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(starts).Seconds(), "start-s")
	b.ReportMetric(float64(median(starts))/float64(median(boots)), "x-boot")
	b.ReportMetric(mib, "idle-MiB")
}
