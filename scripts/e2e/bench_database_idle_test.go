package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"eucad/scripts/tier"
)

const frontAndNode = `
host outside -
host front - lan=10.9.0.1/24 -- --role frontend --peer-listen 10.9.0.1:8774 --mesh off --cpu-overcommit 8
host node eucad-1a lan=10.9.0.11/24 -- --role cluster,node --join 10.9.0.1:8774 --mesh off
`

// BenchmarkIdleDatabases watches the front ends of three clouds, for a minute in each turn: an empty one, one with
// instances, and one with as many databases that have backups on. The first one's CPU time is subtracted.
func BenchmarkIdleDatabases(b *testing.B) {
	tier.Require(b, tier.Databases)
	const count, window = 5, time.Minute
	var clouds [3]*databaseCloud
	var fronts [3]procfs.Proc
	var dirs [3]string
	for n := range clouds {
		l := newLab(b, frontAndNode)
		c := &databaseCloud{machine: l.front("front"), engine: "postgres"}
		c.eventually("the node is in service", inService(c.machine, "node"))
		c.prepare()
		clouds[n], fronts[n], dirs[n] = c, (&closedNode{lab: l, node: c.machine}).process("eucad"), l.dir
	}
	instances, databases := clouds[1], clouds[2]
	image := instances.operate("image", "import", "--name", "idle", instances.idleDiskIn(dirs[1]))
	ids := strings.Fields(instances.text("ec2 run-instances --instance-type t3.micro --query Instances[].InstanceId",
		"--image-id", image, "--count", strconv.Itoa(count)))
	instances.await("running", ids...)
	for n := range count {
		databases.begin(fmt.Sprint("shop", n))
		databases.becomes(fmt.Sprint("shop", n), "available")
	}
	backedUp := func() {
		now := time.Now()
		for n := range count {
			databases.awaitRestorable(fmt.Sprint("shop", n), now)
		}
	}
	backedUp()
	time.Sleep(window / 4) // until the front ends have finished with the launches

	var used [3]time.Duration
	add := func(sign time.Duration) {
		for n, p := range fronts {
			t, err := processTime(p)
			if err != nil {
				b.Fatal(err)
			}
			used[n] += sign * t
		}
	}
	for b.Loop() {
		add(-1)
		time.Sleep(window)
		add(1)
		b.Logf("CPU time so far (empty, with instances, with databases): %s", used)
	}
	backedUp()
	instances.await("running", ids...)

	each := func(n int) float64 { return milliseconds(used[n]-used[0]) / float64(count*b.N) }
	if each(1) <= 0 {
		b.Fatal("the instances cost less than the noise, so there is no ratio: run more turns")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(milliseconds(used[0])/float64(b.N), "empty-ms-cpu/min")
	b.ReportMetric(each(1), "instance-ms-cpu/min")
	b.ReportMetric(each(2), "ms-cpu/min")
	b.ReportMetric(each(2)/each(1), "x-instance")
}
