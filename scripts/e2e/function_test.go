package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// TestFunctions runs each kind of runtime in real guests, and checks what a function can and cannot reach.
func TestFunctions(t *testing.T) {
	tier.Require(t, tier.Functions)
	h := newFunctionHost(t, "python3.13", "nodejs26.x")
	if guests := h.guests(); len(guests) > 0 {
		t.Errorf("a cloud without functions runs %q", guests)
	}
	out, _ := h.aws("lambda", "create-function", "--function-name", "old", "--runtime", "python3.9", "--role", h.role,
		"--handler", "a.b", "--zip-file", h.zipArgument("a.py", ""))
	if !strings.Contains(out, "eucad pack import") {
		t.Errorf("a runtime without its pack: %s", out)
	}

	h.createProbe("first", "--environment", "Variables={GREETING=grüezi}")
	h.answers("first", `{"do": "echo", "text": "héllo"}`, `"calls": 1, "greeting": "grüezi"`)
	h.answers("first", `{"do": "echo", "text": "again"}`, `"calls": 2`)
	h.logHas("first", "said: héllo")
	h.answers("first", `{"do": "caller"}`, ":assumed-role/run/first")
	h.answers("first", `{"do": "metadata"}`, "refused")
	if got := h.ec2("describe-instances"); got != "" {
		t.Errorf("the tenant sees service guests: %s", got)
	}

	h.createProbe("second")
	h.createProbe("third")
	seen := map[string]string{}
	for _, name := range []string{"first", "second", "third"} {
		var values map[string]string
		if err := json.Unmarshal([]byte(h.invoke(name, `{"do": "identity"}`)), &values); err != nil || len(values) != 7 {
			t.Fatalf("the identity of %s is %v: %v", name, values, err)
		}
		for what, value := range values {
			if other := seen[value]; other != "" {
				t.Errorf("%s and %s share their %s: %s", name, other, what, value)
			}
			seen[value] = name
		}
	}
	if templates, _ := os.ReadDir(filepath.Join(h.dir, "node/templates")); len(templates) != 1 ||
		strings.Contains(h.log.String(), "template") {
		t.Errorf("the guests did not start from one template: %v", templates)
	}
	if now, _ := strconv.ParseInt(h.invoke("third", `{"do": "clock"}`), 10, 64); time.Since(time.Unix(now, 0)).Abs() >
		patience {
		t.Errorf("a clone's clock says %s", time.Unix(now, 0))
	}
	h.answers("first", `{"do": "ping", "host": `+h.invoke("second", `{"do": "address"}`)+`}`, "TimeoutError")
	h.text("lambda delete-function --function-name second")
	h.text("lambda delete-function --function-name third")

	h.create("node", "nodejs26.x", "index.mjs", `import { STS } from "@aws-sdk/client-sts";
		export const handler = async () => process.version + " " + (await new STS().getCallerIdentity()).Arn;`)
	h.answers("node", "{}", ":assumed-role/run/node")
	h.answers("node", "{}", `"v26.`)

	h.create("hello", "provided.al2023", "bootstrap", h.buildProgram("testdata/functions/hello", "-tags=lambda.norpc"))
	h.answers("hello", `{"Name": "Gopher"}`, `"Hello, Gopher, from hello"`)

	h.functionInVPC()
	if out, err := h.try(h.eucad, "check", "--dir", h.dir); err != nil {
		t.Errorf("eucad check: %v\n%s", err, out)
	}
}

// functionInVPC checks that the tenant sees only the interface, which goes with the function.
func (h *functionHost) functionInVPC() {
	vpc := h.ec2("create-vpc", "--cidr-block", "10.9.0.0/16", "--query", "Vpc.VpcId")
	subnet := h.ec2("create-subnet", "--vpc-id", vpc, "--cidr-block", "10.9.1.0/24", "--query", "Subnet.SubnetId")
	group := h.text("ec2 describe-security-groups --query SecurityGroups[0].GroupId --filters Name=vpc-id,Values=" + vpc)
	for _, name := range []string{"inside", "neighbour"} {
		h.createProbe(name, "--vpc-config", "SubnetIds="+subnet+",SecurityGroupIds="+group)
	}
	address := h.invoke("neighbour", `{"do": "address"}`)
	interfaces := []string{"describe-network-interfaces", "--filters", "Name=subnet-id,Values=" + subnet,
		"--query", "NetworkInterfaces[].[PrivateIpAddress,InterfaceType,Attachment.InstanceId]"}
	h.says(strings.Trim(address, `"`)+"\tlambda\tNone", interfaces...)
	h.answers("inside", `{"do": "ping", "host": `+address+`}`, "ConnectionRefusedError") // their group admits it
	h.answers("inside", `{"do": "caller"}`, ":assumed-role/run/inside")
	h.text("lambda delete-function --function-name inside")
	h.text("lambda delete-function --function-name neighbour")
	h.says("", interfaces...)
	h.ec2("delete-subnet", "--subnet-id", subnet)
}

// TestFunctionFaults does to functions and their guests what they must survive.
func TestFunctionFaults(t *testing.T) {
	tier.Require(t, tier.Functions)
	h := newFunctionHost(t, "python3.13")
	const echo = `{"do": "echo", "text": "still here"}`
	h.createProbe("probe", "--environment", "Variables={GREETING=old}")
	h.createProbe("brief", "--timeout", "2")
	h.answers("brief", `{"do": "loop"}`, "Task timed out after 2.00 seconds")
	h.answers("brief", echo, "still here")
	h.text("lambda delete-function --function-name brief")
	for event, want := range map[string]string{"hog": "OutOfMemory", "flood": "flooded", "fill": "quota exceeded"} {
		h.answers("probe", `{"do": "`+event+`"}`, want)
		h.answers("probe", echo, "still here")
	}

	// background makes a call without the shared CLI.
	background := func(event string) (await func() string) {
		done := make(chan string, 1)
		go func() {
			out, _ := h.try("/usr/bin/aws", "--endpoint-url", url, "lambda", "invoke", "--cli-read-timeout", "0",
				"--function-name", "probe", "--cli-binary-format", "raw-in-base64-out", "--payload", event, "/dev/stdout")
			done <- out
		}()
		return func() string { return <-done }
	}
	sleeping := func(n int) {
		h.eventually("the call runs", func() error {
			if lines := h.logHas("probe", "sleeping"); strings.Count(lines, "sleeping") < n {
				return fmt.Errorf("the log has %q", lines)
			}
			return nil
		})
	}

	await := background(`{"do": "sleep", "seconds": 65}`) // longer than other actions may take
	sleeping(1)
	h.text("lambda update-function-configuration --function-name probe --environment Variables={GREETING=new}")
	h.answers("probe", echo, `"greeting": "new"`)
	h.burst()
	if got := await(); !strings.Contains(got, `"old"`) {
		t.Errorf("a call during an update = %s", got)
	}

	await = background(`{"do": "sleep", "seconds": 100}`)
	sleeping(2)
	killed := h.guests()
	for _, id := range killed {
		h.try("sh", "-c", `kill -9 "$(cat /run/libvirt/qemu/$0.pid)"`, id) // it may have ended meanwhile
	}
	if got := await(); !strings.Contains(got, "ServiceException") {
		t.Errorf("a call whose QEMU is killed = %s", got)
	}
	h.answers("probe", echo, "still here")

	h.invoke("probe", `{"do": "recurse", "n": 1}`)
	h.logHas("probe", "depth 16")

	queue := h.text("sqs create-queue --queue-name out --query QueueUrl")
	h.text("lambda put-function-concurrency --function-name probe --reserved-concurrent-executions 1")
	await = background(`{"do": "sleep", "seconds": 100}`) // so that the event must wait
	sleeping(3)
	h.invoke("probe", `{"do": "enqueue", "url": "`+queue+`", "text": "accepted"}`, "--invocation-type", "Event")
	before := h.guests()
	h.stop(syscall.SIGKILL)
	await()
	h.start()
	if got := h.received(queue); got != "accepted" {
		t.Errorf("an event from before the crash wrote %q", got)
	}
	h.eventually("the former guests have ended", func() error {
		if now := h.guests(); slices.ContainsFunc(now, func(id string) bool { return slices.Contains(before, id) }) {
			return fmt.Errorf("%q ran before, and %q run now", before, now)
		}
		return nil
	})
	if lines := h.logHas("probe", "depth"); strings.Contains(lines, "depth 17") {
		t.Errorf("the function has called itself more than 16 times: %s", lines)
	}
}

// burst makes 100 calls of a new function at once. Each must be answered or throttled.
func (h *functionHost) burst() {
	h.createProbe("burst")
	out := h.ok("/usr/bin/python3", "-c", `
import boto3, botocore.config, collections, concurrent.futures, json, sys
config = botocore.config.Config(max_pool_connections=100, read_timeout=170, retries={"total_max_attempts": 1})
client = boto3.client("lambda", endpoint_url=sys.argv[1], config=config)
def call(n):
    try:
        out = client.invoke(FunctionName="burst", Payload=json.dumps({"do": "echo", "text": n}))
        return "right" if json.load(out["Payload"]).get("text") == n else "wrong"
    except client.exceptions.TooManyRequestsException:
        return "throttled"
print(dict(collections.Counter(concurrent.futures.ThreadPoolExecutor(100).map(call, range(100)))))`, url)
	if h.t.Log(out); !strings.Contains(out, "right") || strings.Contains(out, "wrong") {
		h.t.Errorf("100 calls at once: %s", out)
	}
	h.text("lambda delete-function --function-name burst")
}
