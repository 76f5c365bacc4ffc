package integration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestHomeFollowsPermissions(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Login(s.Root).Get("/").Has("Start with a virtual machine", "No problems found", "vCPUs 0", "VPCs 1").
		Lacks("Not checked", "Nodes").Click("Launch instance").Is(http.StatusOK)
	s.Operator().Get("/").Has("Nodes", "only the account admin").Click("Overview of the cloud").Is(http.StatusOK)
	s.Login(s.ReadOnlyUser()).Get("/").Has("No problems found", "vCPUs").Lacks("Not checked", "Launch instance")

	b := s.Login(s.Root.AddUser("ann"))
	b.Get("/").Is(http.StatusOK).Has("Your login").Lacks("No problems", "Not allowed", "Buckets", "vCPUs")
	attach := func(policy string) {
		s.Root.Query("iam:AttachUserPolicy", "UserName", "ann", "PolicyArn", "arn:aws:iam::aws:policy/"+policy).OK()
	}
	attach("AmazonS3FullAccess")
	b.Get("/").Has("Buckets").Lacks("Instances")
	attach("AmazonEC2FullAccess")
	b.Get("/").Has("Launch instance", "Checked: load balancers",
		"lack the permissions: web services, stacks, certificates, quotas.")
}

// importCertificate imports one that expires after a time.
func importCertificate(t *testing.T, c *servicetest.Client, name string, life time.Duration) {
	key, err1 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotBefore: time.Now(),
		NotAfter: time.Now().Add(life)}
	body, err2 := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, err3 := x509.MarshalPKCS8PrivateKey(key)
	in, err4 := json.Marshal(map[string][]byte{
		"Certificate": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: body}),
		"PrivateKey":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})})
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	c.JSON("acm:ImportCertificate", string(in)).OK()
}

func TestHomeShowsWhatNeedsAttention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hostile = consoletest.Hostile
		s := consoletest.New(t)
		c, b := s.Root, s.Login(s.Root)
		image := s.Equip()
		instance := s.RunningInstance(image)
		c.Query("ec2:CreateTags", "ResourceId.1", instance, "Tag.1.Key", "Name", "Tag.1.Value", "db").OK()
		b.Get("/").Has("No problems found").Lacks("Start with")

		s.Must(s.SetResponsive(t.Context(), instance, false))
		s.Admin(http.MethodPost, "/accounts/first/limits?set=vcpus=1&set=vpcs=1")
		c.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", image,
			"LaunchTemplateData.InstanceType", "t3.nano").OK()
		c.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "workers", "MinSize", "0", "MaxSize", "4",
			"DesiredCapacity", "1", "LaunchTemplate.LaunchTemplateName", "web", "AvailabilityZones.member.1", "test-1a").OK()
		c.Query("cloudformation:CreateStack", "StackName", "network", "TemplateBody",
			`Resources: {Net: {Type: "AWS::EC2::VPC", Properties: {CidrBlock: 10.0.0.0/16}}}`).OK()
		c.Query("elbv2:CreateLoadBalancer", "Name", "shop", "Type", "network", "Scheme", "internal",
			"Subnets.member.1", c.Query("ec2:DescribeSubnets").Field("subnetId")).OK()
		importCertificate(t, c, "soon.example.com", 10*24*time.Hour)
		importCertificate(t, c, "late.example.com", 90*24*time.Hour)
		importCertificate(t, c, "over.example.com", 30*time.Second)
		time.Sleep(time.Minute)
		raise := func(name string) {
			c.Query("cloudwatch:PutMetricAlarm", "AlarmName", name, "Namespace", "App", "MetricName", "Jobs", "Period", "60",
				"Statistic", "Sum", "EvaluationPeriods", "1", "Threshold", "4", "ComparisonOperator", "LessThanThreshold").OK()
			c.Query("cloudwatch:SetAlarmState", "AlarmName", name, "StateValue", "ALARM", "StateReason", "Too few").OK()
		}
		raise(hostile)
		raise("TargetTracking-workers-AlarmLow-1")

		p := b.Get("/").Has("db Instance "+instance+" impaired The guest does not respond",
			"workers Auto Scaling group cannot launch", "limited to 1 vCPUs", "network Stack ROLLBACK_COMPLETE",
			"shop Load balancer", hostile+" Alarm In alarm Too few", "VPCs Quota 1 of 1",
			"soon.example.com Certificate expires soon", "over.example.com Certificate expired").
			Lacks("No problems", "late.example.com", "AlarmLow", "not checked", "More alarms")
		for _, name := range []string{"db", "workers", "network", "shop", hostile, "soon.example.com"} {
			p.Click(name).Is(http.StatusOK).Has(name)
		}
		s.Login(s.Other).Get("/").Has("No problems found")

		for n := range 10 {
			raise(fmt.Sprint("alarm-", n))
		}
		b.Get("/").Has("network Stack").Click("More alarms").Has("alarm-9")

		s.Must(s.SetResponsive(t.Context(), instance, true))
		c.Query("autoscaling:SetDesiredCapacity", "AutoScalingGroupName", "workers", "DesiredCapacity", "0").OK()
		b.Get("/").Lacks(instance, "cannot launch")
	})
}

// BenchmarkHome loads the home page of an account with 10,000 instances and that of one with 100, in turns. Half of
// the instances are in a group, and one is impaired. x-100 is the ratio of the median times.
//
// first-x-100 is the same after a restart, when the API has no instances in memory, as is usual when a session starts.
func BenchmarkHome(b *testing.B) {
	s := newSite(b, zones()[:2]...).addImage(b)
	var browsers []*consoletest.Browser
	for _, account := range []struct {
		*servicetest.Client
		half int
	}{{s.Root, 5000}, {s.Other, 50}} {
		c, size := account.Client, fmt.Sprint(account.half)
		var id string
		for n := range account.half / 50 {
			id = s.run(c, 50, "web", "Placement.AvailabilityZone", "test-1"+string(rune('a'+n%3)))
		}
		c.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", s.image,
			"LaunchTemplateData.InstanceType", "t2.nano").OK()
		c.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", "web", "MinSize", size, "MaxSize", size,
			"LaunchTemplate.LaunchTemplateName", "web", "AvailabilityZones.member.1", "test-1a",
			"AvailabilityZones.member.2", "test-1b", "AvailabilityZones.member.3", "test-1c").OK()
		for strings.Count(c.Query("autoscaling:DescribeAutoScalingGroups").OK().Body, ">InService<") < account.half {
			time.Sleep(time.Second)
		}
		s.awaitLaunches(c)
		s.Must(s.SetResponsive(b.Context(), id, false))
		browsers = append(browsers, s.Login(c))
	}
	load := func(times *[2][]time.Duration) {
		turn := len(times[0]) % 2 // neither is always the first
		for _, n := range []int{turn, 1 - turn} {
			start := time.Now()
			w := browsers[n].Send(http.MethodGet, "/", nil)
			times[n] = append(times[n], time.Since(start))
			if body := w.Body.String(); !strings.Contains(body, "does not respond") || strings.Contains(body, "ot checked") {
				b.Fatalf("%d %s", w.Code, w.Body)
			}
		}
	}
	var times, first [2][]time.Duration
	for b.Loop() {
		load(&times)
	}
	for range 20 {
		s.Must(s.Stop())
		s.Must(s.Start(b.Context()))
		s.Operator().Get("/") // prepares the statements
		load(&first)
	}
	b.ReportMetric(median(times[0]).Seconds()*1000, "ms")
	b.ReportMetric(float64(median(times[0]))/float64(median(times[1])), "x-100")
	b.ReportMetric(float64(median(first[0]))/float64(median(first[1])), "first-x-100")
}
