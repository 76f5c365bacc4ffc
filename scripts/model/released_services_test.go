package model

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// storedServices is the part of a manifest about the services that came with the messages and telemetry databases.
type storedServices struct {
	Queues []string // each holds storedItem
	Sent   time.Time
}

const (
	storedItem = 7

	autoScalingAction = "Version=2011-01-01&Action="
	stackAction       = "Version=2010-05-15&Action="
)

func (a *account) postForm(service, form string) string {
	a.c.t.Helper()
	return string(a.call(service, "POST", "/", []byte(form), "Content-Type=application/x-www-form-urlencoded"))
}

func (c *cloud) fillServices(image string) (s storedServices) {
	a := c.admin
	a.secrets("CreateSecret", `"Name": "secret", "SecretString": "`+secureString+`"`)
	a.createZone("released")
	a.postForm("autoscaling", autoScalingAction+"CreateLaunchConfiguration&LaunchConfigurationName=small"+
		"&InstanceType=t2.nano&ImageId="+image)
	a.postForm("autoscaling", autoScalingAction+"CreateAutoScalingGroup&AutoScalingGroupName=workers"+
		"&LaunchConfigurationName=small&MinSize=0&MaxSize=3&AvailabilityZones.member.1="+zone)
	a.postForm("cloudformation", stackAction+"CreateStack&StackName=stack&TemplateBody="+
		url.QueryEscape(`{"Resources": {"Topic": {"Type": "AWS::SNS::Topic"}}}`))
	s.Sent = time.Now()
	for _, stream := range a.newStreams() {
		c.must(stream.send(a, storedItem))
		if stream.read == nil {
			s.Queues = append(s.Queues, stream.name)
		}
	}
	c.verifyServices(s)
	if *updateReleased {
		c.keepMessages()
	}
	return s
}

// keepMessages dates all messages decades ahead, because a queue keeps them for at most 14 days.
func (c *cloud) keepMessages() {
	const change = "sqs_message SET sent = 2 * sent, visible = 0"
	if at := slices.Index(c.front.args, "--database"); at >= 0 {
		c.psql(c.front.args[at+1], "--command", "UPDATE eucad_messages."+change)
		return
	}
	c.editDatabase(c.path("front/messages.db"), "UPDATE "+change)
}

func (c *cloud) verifyServices(s storedServices) {
	a := c.admin
	awaitText := func(want string, read func() string) {
		c.await("the response has "+want, func() error {
			if got := read(); !strings.Contains(got, want) {
				return fmt.Errorf("it is %.500s", got)
			}
			return nil
		})
	}
	awaitJSON := func(want, action, members string, args ...any) {
		awaitText(want, func() string {
			var out any
			c.must(a.tryJSON(&out, action, members, args...))
			return fmt.Sprint(action, args, out)
		})
	}
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "secret"`), secureString)
	c.wantParts(string(a.call("route53", "GET", "/2013-04-01/hostedzone", nil)), "<Name>released.")
	c.wantParts(a.postForm("autoscaling", autoScalingAction+"DescribeAutoScalingGroups"), ">workers<", "<MaxSize>3<")
	awaitText("CREATE_COMPLETE", func() string { return a.postForm("cloudformation", stackAction+"DescribeStacks") })
	awaitJSON(a.arnOf("sns", "alarm"), "monitoring:DescribeAlarms", "")
	awaitJSON(a.arnOf("sqs", "rule"), "events:ListTargetsByRule", `"Rule": "rule"`)
	c.wantParts(a.postForm("sns", "Version=2010-03-31&Action=ListSubscriptions"), a.arnOf("sqs", "topic.fifo"))
	for _, queue := range s.Queues {
		awaitJSON(itemText(storedItem), "sqs:ReceiveMessage",
			`"QueueUrl": %q, "MaxNumberOfMessages": 10, "VisibilityTimeout": 0`, a.queueURL(queue))
	}
	awaitJSON(itemText(storedItem), "logs:GetLogEvents", `"logGroupName": "group", "logStreamName": "stream"`)
	if age := time.Since(s.Sent); age < 0 || age > 450*24*time.Hour {
		c.t.Logf("the metric of %s is not checked, because only the last 15 months are kept", s.Sent)
		return
	}
	awaitJSON(fmt.Sprint("Sum:", storedItem), "monitoring:GetMetricStatistics", `"Namespace": "Test",
		"MetricName": "Item", "Statistics": ["Sum"], "Period": 3600, "StartTime": %d, "EndTime": %d`,
		s.Sent.Add(-2*time.Hour).Unix(), s.Sent.Add(time.Hour).Unix())
}
