package integration

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
)

const predefined = " TargetTrackingConfiguration.PredefinedMetricSpecification."

func (s *monitoringSite) call(action, parameters string) *servicetest.Response {
	return s.Root.Query(action, strings.Fields(parameters)...).OK()
}

// track creates the group web, which keeps a predefined metric at 50.
func (s *monitoringSite) track(settings, metric string) {
	s.call("ec2:CreateLaunchTemplate",
		"LaunchTemplateName web LaunchTemplateData.InstanceType t3.nano LaunchTemplateData.ImageId "+s.image)
	s.call("autoscaling:CreateAutoScalingGroup", settings+` AutoScalingGroupName web MinSize 1 MaxSize 10
		LaunchTemplate.LaunchTemplateName web AvailabilityZones.member.1 test-1a AvailabilityZones.member.2 test-1b`)
	s.call("autoscaling:PutScalingPolicy", `AutoScalingGroupName web PolicyName p PolicyType TargetTrackingScaling
		TargetTrackingConfiguration.TargetValue 50`+predefined+"PredefinedMetricType "+metric)
}

func (s *monitoringSite) members() []string {
	groups := s.call("autoscaling:DescribeAutoScalingGroups", "").Body
	return regexp.MustCompile(`\bi-[0-9a-f]{17}`).FindAllString(groups, -1)
}

// TestDayOfScaling has a group follow a day's load through its metrics, alarms and target tracking policy.
func TestDayOfScaling(t *testing.T) {
	minutesPerHour := time.Duration(15)
	if tier.Full() {
		minutesPerHour = 60
	}
	runMonitoring(t, func(s *monitoringSite) {
		s.track("", "ASGAverageCPUUtilization")
		for _, step := range []struct {
			until time.Duration // hour
			load  float64
			want  int
			fault func()
		}{
			{6, 20, 1, nil},
			{9, 190, 4, nil},
			{12, 390, 8, func() {
				sick := s.members()[0]
				s.Must(s.SetResponsive(s.t.Context(), sick, false))
				time.Sleep(10 * time.Minute)
				if strings.Contains(strings.Join(s.members(), " "), sick) {
					s.t.Errorf("the unresponsive instance %s is still in the group", sick)
				}
			}},
			{14, 900, 10, nil},
			{18, 170, 4, func() {
				latest := func() string { return s.Root.Query("autoscaling:DescribeScalingActivities").OK().Field("Cause") }
				before := latest()
				s.Host("second").CutFrontEnd(true)
				time.Sleep(20 * time.Minute)
				if now := latest(); now != before {
					s.t.Errorf("the group has acted on the metrics of half its instances: %s", now)
				}
				s.Host("second").CutFrontEnd(false)
			}},
			{24, 20, 1, nil},
		} {
			if s.SetLoad("web", step.load); step.fault != nil {
				step.fault()
			}
			s.after(step.until * minutesPerHour)
			if got := len(s.members()); got != step.want {
				s.t.Errorf("at %d:00, %d instances share a load of %g %%, want %d", step.until, got, step.load, step.want)
			}
		}
	})
}

func TestGroupTracksRequestsPerTarget(t *testing.T) {
	runMonitoring(t, func(s *monitoringSite) {
		subnets := regexp.MustCompile(`<subnetId>([^<]+)`).FindAllStringSubmatch(s.call("ec2:DescribeSubnets", "").Body, -1)
		created := s.call("elbv2:CreateLoadBalancer",
			"Name web Scheme internal Subnets.member.1 "+subnets[0][1]+" Subnets.member.2 "+subnets[1][1])
		lb := created.Field("LoadBalancerArn")
		targets := s.call("elbv2:CreateTargetGroup", "Name web Protocol HTTP Port 80 VpcId "+created.Field("VpcId")).
			Field("TargetGroupArn")
		s.call("elbv2:CreateListener", "Protocol HTTP Port 80 LoadBalancerArn "+lb+
			" DefaultActions.member.1.Type forward DefaultActions.member.1.TargetGroupArn "+targets)
		_, name, _ := strings.Cut(lb, "/")
		s.track("TargetGroupARNs.member.1 "+targets,
			"ALBRequestCountPerTarget"+predefined+"ResourceLabel "+name+"/"+strings.Split(targets, ":")[5])
		for n, step := range []struct {
			requests uint64
			want     int
		}{{240, 5}, {80, 2}, {0, 1}} {
			s.Host("second").Balancers.SetRequests(step.requests)
			s.after(time.Duration(n+1) * 25)
			if got := len(s.members()); got != step.want {
				s.t.Errorf("%d instances share %d requests a minute, want %d", got, step.requests, step.want)
			}
		}
	})
}
