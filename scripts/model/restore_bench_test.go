package model

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// BenchmarkRestoreGrowth compares eucad restore in place of 100,000 instances with that of 10,000. Outside
// scripts/bench, the clouds have a hundredth of that size.
func BenchmarkRestoreGrowth(b *testing.B) {
	instances := tier.Size(100, 100, 10_000)
	restoreSmall, restoreLarge := prepareRestore(b, instances), prepareRestore(b, 10*instances)
	var small, large time.Duration
	var memory int64
	for b.Loop() {
		took, _ := restoreSmall()
		small += took
		took, peak := restoreLarge()
		large, memory = large+took, max(memory, peak)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(large.Seconds()/float64(b.N), "s")
	b.ReportMetric(large.Seconds()/small.Seconds(), "x-tenth")
	b.ReportMetric(float64(memory)/1024, "MiB")
}

// prepareRestore backs up instances that each have a volume, an interface and two tags. It then protects, tags and
// terminates 1 % of them each, and replaces 10 %. Every call of restore loses that store, and replays its log.
func prepareRestore(b *testing.B, instances int) (restore func() (took time.Duration, peakKiB int64)) {
	const perCall = 100
	s := newSimulator(b, "")
	var batches [][]string
	for n := range instances / perCall {
		batches = append(batches, s.launchTagged(n%launchClients, n/launchClients%launchZones, perCall))
		if n%launchClients == 0 { // a longer backlog would add events to the histories
			s.awaitRunning()
		}
	}
	s.awaitRunning()
	backup := s.backUpStore()
	for n, ids := range batches {
		a := s.accounts[n%launchClients]
		a.ec2("ModifyInstanceAttribute", "InstanceId="+ids[0], "DisableApiTermination.Value=true")
		a.ec2("CreateTags", "ResourceId.1="+ids[1], "Tag.1.Key=team", "Tag.1.Value=green")
		a.ec2("TerminateInstances", "InstanceId.1="+ids[2])
	}
	for n, ids := range batches[:len(batches)/10] {
		var gone []string
		for at, id := range ids[1:] {
			gone = append(gone, fmt.Sprintf("InstanceId.%d=%s", at+1, id))
		}
		s.accounts[n%launchClients].ec2("TerminateInstances", gone...)
		s.launchTagged(n%launchClients, n/launchClients%launchZones, perCall)
	}
	s.awaitRunning()
	s.loseStoreOnly()
	s.must(os.Rename(s.front.dir, s.path("original")))
	return func() (time.Duration, int64) {
		s.must(os.RemoveAll(s.front.dir))
		s.run("cp", "-a", s.path("original"), s.front.dir)
		took, peak := s.measure("sh", "-c", `exec "$@" >"$0"`, s.path("report"),
			s.binary, "--dir", s.front.dir, "restore", backup)
		s.wantParts(s.run("cat", s.path("report")), "from the continuous log")
		return took, peak
	}
}

func (s *simulator) launchTagged(client, zone, count int) (ids []string) {
	const tags = "TagSpecification.1."
	body, err := s.accounts[client].tryEC2("RunInstances", "ImageId="+s.images[client], "InstanceType=t2.nano",
		fmt.Sprint("MinCount=", count), fmt.Sprint("MaxCount=", count),
		fmt.Sprintf("Placement.AvailabilityZone=%s%c", region, 'a'+zone), tags+"ResourceType=instance",
		tags+"Tag.1.Key=Name", tags+"Tag.1.Value=web", tags+"Tag.2.Key=team", tags+"Tag.2.Value=blue")
	s.must(err)
	return slices.Compact(regexp.MustCompile(`\bi-[0-9a-f]{17}`).FindAllString(string(body), -1))
}
