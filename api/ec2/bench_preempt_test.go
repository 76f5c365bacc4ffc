package ec2_test

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// BenchmarkPreemption compares the CPU time of a launch that preempts, on 1,000 nodes full of Spot instances, with
// that of a launch on 1,000 nodes that have room.
func BenchmarkPreemption(b *testing.B) {
	const nodes, perNode, launches = 1000, 3, 500
	const form = "Action=RunInstances&ImageId=ami-#1&InstanceType=t2.nano&Placement.AvailabilityZone=test-1a"
	measure := func(cpus int) time.Duration {
		c, _ := benchSite(b, 1)
		c.write(func(tx store.Tx) error {
			old, err := ec2.Nodes.All(c.ctx(), tx)
			for _, n := range old {
				if n.Cordoned = true; err == nil {
					err = ec2.Nodes.Put(c.ctx(), tx, n)
				}
			}
			for n := 0; n < nodes && err == nil; n++ {
				err = ec2.Nodes.Put(c.ctx(), tx, cloud.Node{Name: fmt.Sprintf("n%04d", n), Zone: "test-1a", Arch: "x86_64",
					Kind: "sim", CPUs: cpus, MemoryMiB: 1 << 20, DiskGiB: 1 << 20})
			}
			return err
		})
		launch := func(times int, more string) {
			for range times {
				if code, body := c.call("alice", form+more); code != http.StatusOK {
					b.Fatalf("%d %s", code, body)
				}
			}
		}
		launch(nodes*perNode/100, "&MinCount=100&MaxCount=100&InstanceMarketOptions.MarketType=spot")
		before := processCPU(b)
		launch(launches, "&MinCount=1&MaxCount=1")
		return processCPU(b) - before
	}
	var plain, preempting time.Duration
	for b.Loop() {
		plain, preempting = plain+measure(perNode+1), preempting+measure(perNode)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(preempting.Microseconds())/float64(b.N*launches), "µs-cpu/launch")
	b.ReportMetric(float64(preempting)/float64(plain), "x-plain")
}

func processCPU(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
