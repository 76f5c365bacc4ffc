package integration

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/balancer"
	"eucad/api/console/consoletest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

// monitoringSite has one node in each of two zones. It runs in virtual time.
type monitoringSite struct {
	*consoletest.Site
	t     *testing.T
	image string
	start time.Time
}

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // cut-off nodes complain in every virtual second
	m.Run()
}

func runMonitoring(t *testing.T, test func(*monitoringSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &monitoringSite{Site: consoletest.New(t, func(o *sim.Options) { o.Zones = []string{"test-1a", "test-1b"} }),
			t: t}
		s.image, s.start = s.Equip(), time.Now().Truncate(time.Minute)
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("second", "test-1b",
			cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 16, DiskGiB: 1000}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
		s.Must(err)
		test(s)
	})
}

// launch starts an instance with the tag of the group web.
func (s *monitoringSite) launch(zone string, load float64, more ...string) string {
	id := s.Root.Query("ec2:RunInstances", append(more, "ImageId", s.image, "InstanceType", "t3.nano", "MinCount", "1",
		"MaxCount", "1", "Placement.AvailabilityZone", zone)...).OK().Field("instanceId")
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return tx.PutTag(ctx, s.Root.Account, cloud.Tag{ResourceID: id, Key: "aws:autoscaling:groupName", Value: "web"})
	}))
	s.SetLoad(id, load)
	return id
}

// after sleeps until just after so many minutes have ended.
func (s *monitoringSite) after(minutes time.Duration) {
	time.Sleep(time.Until(s.start.Add(minutes*time.Minute + 3*time.Second)))
}

// expect compares the first minutes of "NAMESPACE NAME STATISTIC DIMENSION=VALUE…". ? is a gap, and - missing data.
func (s *monitoringSite) expect(metric, want string) {
	s.t.Helper()
	words := strings.Fields(metric)
	q := series.Query{ID: "m", Namespace: "AWS/" + words[0], Name: words[1], Stat: words[2], Period: 60}
	for _, pair := range words[3:] {
		name, value, _ := strings.Cut(pair, "=")
		q.Dimensions = append(q.Dimensions, series.Dimension{Name: name, Value: value})
	}
	plan, err := series.Compile([]series.Query{q})
	s.Must(err)
	got := strings.Fields(want)
	at := func(n int) time.Time { return s.start.Add(time.Duration(n) * time.Minute) }
	results, err := s.FrontEnd().Series.Evaluate(s.t.Context(), s.Root.Account, plan, s.start, at(len(got)))
	s.Must(err)
	for n := range got {
		got[n] = "-"
		for _, p := range results[0].Points {
			if p.Time.Equal(at(n)) {
				got[n] = fmt.Sprint(p.Value)
			}
		}
		if results[0].Unknown.Overlap(at(n), at(n+1)) {
			got[n] = "?"
		}
	}
	if got := strings.Join(got, " "); got != want {
		s.t.Errorf("%s = %s, want %s", metric, got, want)
	}
}

const (
	cpu   = "EC2 CPUUtilization Average "
	group = "AutoScalingGroupName=web"
)

func TestInstanceMetrics(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		a := s.launch("test-1a", 10, "Monitoring.Enabled", "true")
		volume := s.Root.Query("ec2:DescribeVolumes").OK().Field("volumeId")
		b := s.launch("test-1b", 90)
		s.after(1)
		s.Root.Query("ec2:MonitorInstances", "InstanceId.1", b).OK()
		s.Must(s.SetResponsive(s.t.Context(), a, false))
		s.after(2)
		s.Root.Query("ec2:StopInstances", "InstanceId.1", a).OK()
		s.after(3)
		s.expect(cpu+"InstanceId="+a, "10 10 - ?")
		s.expect(cpu+group, "50 50 90 ?")
		for _, detailed := range []string{"", "InstanceType=t3.nano", "ImageId=" + s.image} {
			s.expect(cpu+detailed, "10 50 90")
		}
		s.expect("EC2 StatusCheckFailed_Instance Sum "+group, "0 1 0")
		s.expect("EC2 StatusCheckFailed_System Sum "+group, "0 0 0")
		s.expect("EC2 EBSWriteOps SampleCount "+group, "2 2 1")
		s.expect("EBS VolumeReadBytes SampleCount VolumeId="+volume, "1 1 -")

		// The collector sleeps while nothing runs.
		s.Root.Query("ec2:StopInstances", "InstanceId.1", b).OK()
		s.after(6)
		s.Root.Query("ec2:StartInstances", "InstanceId.1", a).OK()
		s.after(7)
		s.expect(cpu+group, "50 50 90 - - - 10")
	})
}

func TestSilentNode(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		a, b := "InstanceId="+s.launch("test-1a", 10), "InstanceId="+s.launch("test-1b", 90)
		s.after(1)
		s.Host("second").CutFrontEnd(true)
		s.after(3)
		s.expect(cpu+a, "10 10 10")
		s.expect(cpu+b, "90 ? ?")
		s.expect(cpu+group, "50 ? ?")
		s.expect("EC2 StatusCheckFailed Sum "+b, "0 0 0")
		s.Host("second").CutFrontEnd(false)
		s.after(4)
		s.expect("EC2 CPUUtilization Sum "+group, "100 100 100 100")

		s.Host("second").CutFrontEnd(true)
		s.FrontEnd().Rescuer.Disown("second")
		s.Must(s.FrontEnd().Rescuer.Heard(s.t.Context(), "second", false))
		s.after(6)
		for range 2 {
			s.expect("EC2 StatusCheckFailed_System Sum "+b, "0 0 0 0 1")
			s.expect(cpu+b, "90 90 90 90 ?")
			s.expect(cpu+group, "50 50 50 50 10")
			s.expect("EC2 CPUUtilization Sum "+group, "100 100 100 100 ?")
			s.Must(s.Stop())
			s.Must(s.Start(s.t.Context()))
			time.Sleep(time.Second)
		}
	})
}

func TestGroupStopsWaitingForASilentMinority(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		s.launch("test-1a", 10)
		s.launch("test-1a", 20)
		silent := s.launch("test-1b", 90)
		s.after(1)
		s.Host("second").CutFrontEnd(true)
		s.after(6)
		s.expect(cpu+group, "40 ? ? ? 15 15")
		s.expect("EC2 CPUUtilization Sum "+group, "120 ? ? ? ? ?")
		s.expect(cpu+"InstanceId="+silent, "90 ? ? ? ? ?")
		s.Host("second").CutFrontEnd(false)
		s.after(7)
		s.expect(cpu+group, "40 40 40 40 15 15 40")
	})
}

func TestStoppedFrontEnd(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		s.launch("test-1a", 10)
		for _, tt := range []struct {
			stop, start time.Duration
			want        string
		}{{2, 4, "1 1 1 1 1 ?"}, {5, 67, "1 1 1 1 1 ? ? ? 1 1"}} {
			s.after(tt.stop)
			time.Sleep(20 * time.Second)
			s.Must(s.Stop())
			s.after(tt.start)
			s.Must(s.Start(s.t.Context()))
			s.after(tt.start + 1)
			s.expect("EC2 CPUUtilization SampleCount "+group, tt.want)
			s.expect("EC2 StatusCheckFailed SampleCount "+group, tt.want)
		}
	})
}

func TestHealthyHosts(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		a, b := s.launch("test-1a", 0), s.launch("test-1b", 0)
		c := s.Root
		subnet := func(id string) string { return c.Query("ec2:DescribeInstances", "InstanceId.1", id).Field("subnetId") }
		lb := c.Query("elbv2:CreateLoadBalancer", "Name", "web", "Scheme", "internal",
			"Subnets.member.1", subnet(a), "Subnets.member.2", subnet(b)).OK()
		targets := c.Query("elbv2:CreateTargetGroup", "Name", "web", "Protocol", "HTTP", "Port", "80",
			"VpcId", lb.Field("VpcId")).OK().Field("TargetGroupArn")
		s.after(1)
		c.Query("elbv2:CreateListener", "LoadBalancerArn", lb.Field("LoadBalancerArn"), "Protocol", "HTTP", "Port", "80",
			"DefaultActions.member.1.Type", "forward", "DefaultActions.member.1.TargetGroupArn", targets).OK()
		c.Query("elbv2:RegisterTargets", "TargetGroupArn", targets, "Targets.member.1.Id", a, "Targets.member.2.Id", b).OK()
		s.after(2)
		s.SetHealthy(a, false)
		s.after(3)
		s.Host("second").CutFrontEnd(true)
		s.after(4)
		_, name, _ := strings.Cut(lb.Field("LoadBalancerArn"), "/")
		ofGroup := " TargetGroup=" + strings.Split(targets, ":")[5]
		both := ofGroup + " LoadBalancer=" + name
		s.expect("ApplicationELB HealthyHostCount Minimum"+both, "- 2 1 ?")
		s.expect("ApplicationELB UnHealthyHostCount Maximum AvailabilityZone=test-1a"+both, "- 0 1 ?")
		s.expect("ApplicationELB RequestCountPerTarget Sum"+ofGroup, "- 0 0 ?")

		browser := s.Login(c)
		for arn, want := range map[string]string{targets: "Passing: latest 1.00, highest 2.00",
			lb.Field("LoadBalancerArn"): "Processed: latest 0 B/s"} {
			if page := browser.Send("GET", balancer.Link(arn).URL, nil).Body.String(); !strings.Contains(page, want) {
				s.t.Errorf("the console's page of %s has no chart with %q", arn, want)
			}
		}
	})
}
