package model

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/sigv4/sigv4test"
)

const (
	guestsPerNode = 100
	nodesPerZone  = 250
)

// BenchmarkFrontEndSize measures a front end alone in its process, with a fleet of 10 nodes, and with one of
// EUCAD_SCALE nodes if that is set. Each node has 100 running instances, which have a volume, a Name tag, metrics and
// network traffic. One account owns them all, and lists them. An iteration is then a minute without API calls.
//
//	MiB        the most anonymous resident memory in those minutes
//	peak-MiB   the most resident memory since the start, including the launches, the listing and the mapped binary
//	idle-cores CPU time in those minutes, divided by their length
//	s/listing  the time for all pages of DescribeInstances, with an empty cache
func BenchmarkFrontEndSize(b *testing.B) {
	sizes := []int{10}
	if nodes, err := strconv.Atoi(os.Getenv("EUCAD_SCALE")); err == nil {
		sizes = append(sizes, nodes)
	}
	for _, nodes := range slices.Compact(sizes) {
		b.Run(fmt.Sprint(nodes*guestsPerNode), func(b *testing.B) { measureFrontEnd(b, nodes) })
	}
}

func measureFrontEnd(b *testing.B, nodes int) {
	instances, start := nodes*guestsPerNode, time.Now()
	f := newLargeCloud(b, nodes)
	b.Logf("launched in %.0f s, with %.0f s of the front end's CPU time and at most %.0f MiB",
		time.Since(start).Seconds(), f.cpuTimeOf(f.front).Seconds(), f.memory(f.front.cmd, "VmHWM:"))
	start = time.Now()
	if listed := f.countRunning(); listed != instances {
		b.Fatalf("%d instances are running, want %d", listed, instances)
	}
	listing := time.Since(start)

	// The minutes begin in the middle of one by the clock, so that each has exactly one collection of metrics.
	time.Sleep(time.Until(time.Now().Add(15 * time.Second).Truncate(time.Minute).Add(45 * time.Second)))
	var memory float64
	start, cpu, measured := time.Now(), f.cpuTimeOf(f.front), f.measured.Load()
	for b.Loop() {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			memory = max(memory, f.memory(f.front.cmd, "RssAnon:"))
		}
	}
	cores := (f.cpuTimeOf(f.front) - cpu).Seconds() / time.Since(start).Seconds()
	if got, want := f.measured.Load()-measured, int64(b.N*instances); got < want {
		b.Errorf("the front end collected %d minutes of instances, want %d", got, want)
	}
	f.checkMetrics(start.Truncate(time.Minute))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(memory, "MiB")
	b.ReportMetric(f.memory(f.front.cmd, "VmHWM:"), "peak-MiB")
	b.ReportMetric(cores, "idle-cores")
	b.ReportMetric(listing.Seconds(), "s/listing")
}

// newLargeCloud fills one node after another, each with a VPC of its own. A node gets the plan of every VPC in which
// it has an instance, and one process could not decode those of 1,000 nodes if they all shared their VPCs.
func newLargeCloud(b *testing.B, nodes int) *fleet {
	c := newCloud(b)
	c.front.args = append(c.front.args, "--policy", "greedy")
	c.start(c.front)
	f := newFleet(c)
	zoneOf := func(node int) string { return fmt.Sprintf("%s%c", region, 'a'+node/nodesPerZone) }
	for n := 0; n < nodes; n += nodesPerZone {
		f.addZone(zoneOf(n), min(nodesPerZone, nodes-n))
	}
	for _, h := range f.hosts {
		h.run()
	}
	c.admin = c.account("admin")
	image, _ := c.importImage("image", disk{})
	var next atomic.Int64
	var clients errgroup.Group
	for range 2 {
		clients.Go(func() (err error) {
			for n := int(next.Add(1)) - 1; n < nodes && err == nil; n = int(next.Add(1)) - 1 {
				if err = f.awaitStarted((n - 4) * guestsPerNode); err == nil { // a longer backlog would add events to histories
					err = f.fillNode(image, zoneOf(n))
				}
			}
			return err
		})
	}
	c.must(clients.Wait())
	c.must(f.awaitStarted(nodes * guestsPerNode))
	return f
}

func (f *fleet) awaitStarted(want int) error {
	for start := time.Now(); int(f.started.Load()) < want; time.Sleep(5 * time.Millisecond) {
		if time.Since(start) > waitMax {
			return fmt.Errorf("%d instances have started, want %d", f.started.Load(), want)
		}
	}
	return nil
}

func (f *fleet) fillNode(image, zone string) error {
	body, err := f.callEC2("CreateVpc&CidrBlock=10.0.0.0/16")
	if err != nil {
		return err
	}
	vpc := element(body, "vpcId")
	body, err = f.callEC2("CreateSubnet&CidrBlock=10.0.0.0/24&AvailabilityZone=" + zone + "&VpcId=" + vpc)
	if err != nil {
		return err
	}
	_, err = f.callEC2(fmt.Sprintf("RunInstances&InstanceType=t2.nano&ImageId=%s&SubnetId=%s&MinCount=%d&MaxCount=%[3]d"+
		"&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Key=Name&TagSpecification.1.Tag.1.Value=web",
		image, element(body, "subnetId"), guestsPerNode))
	return err
}

// countRunning reads all pages of DescribeInstances.
func (c *cloud) countRunning() (n int) {
	for query := ""; ; {
		body, err := c.callEC2("DescribeInstances&MaxResults=1000" + query)
		c.must(err)
		n += bytes.Count(body, []byte("<name>running</name>"))
		token := element(body[:min(len(body), 4096)], "nextToken")
		if token == "" {
			return n
		}
		query = "&NextToken=" + token
	}
}

// checkMetrics makes sure that an instance of each node has a point in a minute.
func (f *fleet) checkMetrics(minute time.Time) {
	for _, h := range f.hosts {
		for id := range h.guests {
			form := fmt.Sprintf("Action=GetMetricStatistics&Version=2010-08-01&Namespace=AWS/EC2&MetricName=CPUUtilization"+
				"&Dimensions.member.1.Name=InstanceId&Dimensions.member.1.Value=%s&Period=60&Statistics.member.1=SampleCount"+
				"&StartTime=%s&EndTime=%s", id, minute.UTC().Format(time.RFC3339),
				minute.Add(time.Minute).UTC().Format(time.RFC3339))
			body := f.admin.call("monitoring", "POST", "/", []byte(form), "Content-Type=application/x-www-form-urlencoded")
			if element(body, "SampleCount") != "1" {
				f.t.Fatalf("%s has no CPUUtilization at %v: %s", id, minute, body)
			}
			break
		}
	}
}

func (c *cloud) callEC2(action string) ([]byte, error) {
	r, err := sigv4test.Post(c.admin.Endpoint, "Version=2016-11-15&Action="+action, c.admin.AccessKeyID,
		c.admin.SecretAccessKey)
	if err != nil {
		return nil, err
	}
	return send(r)
}

// element returns the text of the first XML element of a name, or "".
func element(body []byte, name string) string {
	if m := regexp.MustCompile("<" + name + ">([^<]*)").FindSubmatch(body); m != nil {
		return string(m[1])
	}
	return ""
}

// BenchmarkHostSize measures the process of a head that is also its zone's only node, with 100 running instances and
// their volumes. The hypervisor is simulated, so the figures have no guest, network or volume I/O in them.
func BenchmarkHostSize(b *testing.B) {
	c := newCloud(b).boot()
	image, _ := c.importImage("image", disk{})
	_, err := c.callEC2(fmt.Sprintf("RunInstances&InstanceType=t2.nano&ImageId=%s&MinCount=%d&MaxCount=%[2]d", image,
		guestsPerNode))
	c.must(err)
	c.await("all instances run", func() error {
		if n := c.countRunning(); n < guestsPerNode {
			return fmt.Errorf("%d do", n)
		}
		return nil
	})
	for b.Loop() {
		time.Sleep(10 * time.Second)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(c.memory(c.head.cmd, "RssAnon:"), "MiB")
	b.ReportMetric(c.memory(c.head.cmd, "VmHWM:"), "peak-MiB")
}
