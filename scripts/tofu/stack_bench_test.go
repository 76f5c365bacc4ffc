package tofu

import (
	"os"
	"strings"
	"testing"
	"time"
)

// BenchmarkStack compares the creation of a stack with OpenTofu's creation of the same resources. The provider is
// running before OpenTofu's time starts. OpenTofu spends most of that time waiting.
func BenchmarkStack(b *testing.B) {
	template, err := os.ReadFile("testdata/benchmark/web.yaml")
	if err != nil {
		b.Fatal(err)
	}
	var stack, tofu time.Duration
	for b.Loop() {
		c := startCloud(b, "us-east-1")
		c.prepare("testdata/benchmark/web.tf")
		c.write("web.yaml", template)
		start := time.Now()
		c.createStack("web.yaml")
		stack += time.Since(start)

		start = time.Now()
		c.run("tofu apply -auto-approve -parallelism=50")
		tofu += time.Since(start)
	}
	b.ReportMetric(float64(stack)/float64(b.N), "ns/op")
	b.ReportMetric(float64(stack)/float64(tofu), "x-tofu")
}

// createStack creates a stack from a file, and polls until it is complete.
func (c *cloud) createStack(file string) {
	const call = `curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:cloudformation "$AWS_ENDPOINT_URL" \
		--user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -d Version=2010-05-15 -d StackName=web `
	c.run(call + "-d Action=CreateStack --data-urlencode TemplateBody@" + file)
	for deadline := time.Now().Add(commandTimeout); ; time.Sleep(100 * time.Millisecond) {
		out := c.run(call + "-d Action=DescribeStacks")
		if strings.Contains(out, ">CREATE_COMPLETE<") {
			return
		}
		if !strings.Contains(out, ">CREATE_IN_PROGRESS<") || time.Now().After(deadline) {
			c.t.Fatalf("the stack was not created: %s", c.run(call+"-d Action=DescribeStackEvents"))
		}
	}
}
