package application

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An alarmSite runs in virtual time. A test starts in the middle of a minute.
type alarmSite struct {
	*servicetest.Site
	t            *testing.T
	queue, image string
}

func withAlarms(t *testing.T, test func(*alarmSite), change ...func(*sim.Options)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &alarmSite{Site: servicetest.New(t, change...), t: t}
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(10*time.Minute + 30*time.Second)))
		test(s)
	})
}

// putAlarm creates an alarm for app/load above 5. members are JSON, and replace its own.
func putAlarm(c *servicetest.Client, name, members string) *servicetest.Response {
	in := map[string]any{"AlarmName": name, "EvaluationPeriods": 1, "ComparisonOperator": "GreaterThanThreshold",
		"Threshold": 5}
	if !strings.Contains(members, `"Metrics"`) {
		in["Namespace"], in["MetricName"], in["Statistic"], in["Period"] = "app", "load", "Sum", 60
	}
	c.Site.Must(json.Unmarshal([]byte("{"+members+"}"), &in))
	body, err := json.Marshal(in)
	c.Site.Must(err)
	return c.JSON("cloudwatch:PutMetricAlarm", string(body))
}

func setState(c *servicetest.Client, name, state string) *servicetest.Response {
	defer synctest.Wait()
	return c.Query("cloudwatch:SetAlarmState", "AlarmName", name, "StateValue", state, "StateReason", "test")
}

func (s *alarmSite) composite(name, rule string, more ...string) *servicetest.Response {
	defer synctest.Wait()
	return s.Root.Query("cloudwatch:PutCompositeAlarm", append(more, "AlarmName", name, "AlarmRule", rule)...)
}

func (s *alarmSite) alarmARN(name string) string {
	return "arn:aws:cloudwatch:test-1:" + s.Root.Account + ":alarm:" + name
}

// publish sends values, separated by commas.
func (s *alarmSite) publish(metric, values string) {
	s.Root.JSON("cloudwatch:PutMetricData", fmt.Sprintf(
		`{"Namespace": "app", "MetricData": [{"MetricName": %q, "Values": [%s], "StorageResolution": 1}]}`, metric,
		values)).OK()
}

// play publishes one value of app/load each minute.
func (s *alarmSite) play(values ...string) {
	for _, v := range values {
		s.publish("load", v)
		time.Sleep(time.Minute)
	}
}

const bothTypes = `"AlarmTypes": ["MetricAlarm", "CompositeAlarm"]`

func (s *alarmSite) expect(name, state string, texts ...string) {
	s.t.Helper()
	s.Root.JSON("cloudwatch:DescribeAlarms", `{"AlarmNames": ["`+name+`"], `+bothTypes+`}`).
		OK(append(texts, `"StateValue":"`+state+`"`)...)
}

// expectHistory compares parts of the summaries of one type of item, oldest first.
func (s *alarmSite) expectHistory(name, itemType string, want ...string) {
	s.t.Helper()
	time.Sleep(time.Second)
	var out wire.DescribeAlarmHistoryOutput
	r := s.Root.JSON("cloudwatch:DescribeAlarmHistory",
		`{"AlarmName": "`+name+`", "HistoryItemType": "`+itemType+`", "ScanBy": "TimestampAscending", `+bothTypes+`}`)
	r.Decode(&out)
	if !slices.EqualFunc(out.AlarmHistoryItems, want, func(i wire.AlarmHistoryItem, part string) bool {
		return strings.Contains(*i.HistorySummary, part)
	}) {
		s.t.Fatalf("the history is %s\nwant %q", r.Body, want)
	}
}

// subscribe returns a topic whose messages reach the site's queue.
func (s *alarmSite) subscribe() string {
	policy := servicetest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"`)
	s.Root.Query("sqs:CreateQueue", "QueueName", "q", "Attribute.1.Name", "Policy", "Attribute.1.Value", policy).OK()
	s.queue = "arn:aws:sqs:test-1:" + s.Root.Account + ":q"
	topic := s.Root.Query("sns:CreateTopic", "Name", "alarms").OK().Field("TopicArn")
	s.Root.Query("sns:Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", s.queue,
		"Attributes.entry.1.key", "RawMessageDelivery", "Attributes.entry.1.value", "true").OK()
	return topic
}

// receive expects one new message with all of the texts or, without any, no message.
func (s *alarmSite) receive(texts ...string) {
	s.t.Helper()
	time.Sleep(time.Second)
	var out struct{ Messages []struct{ Body string } }
	r := s.Root.JSON("sqs:ReceiveMessage",
		`{"QueueUrl": "`+s.queue+`", "MaxNumberOfMessages": 10, "VisibilityTimeout": 40000}`).OK()
	s.Must(json.Unmarshal([]byte(r.Body), &out))
	if len(out.Messages) != min(len(texts), 1) ||
		slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out.Messages[0].Body, text) }) {
		s.t.Fatalf("received %s\nwant %s", out.Messages, texts)
	}
}

func (s *alarmSite) restart(down time.Duration) {
	s.Must(s.Stop())
	time.Sleep(down)
	s.Must(s.Start(s.t.Context()))
}

func (s *alarmSite) changeAccount(change func(*cloud.Account)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		change(&a)
		return cmp.Or(err, store.Accounts.Put(ctx, tx, a))
	}))
}

// launch returns a running instance, on one of two hosts.
func (s *alarmSite) launch(more ...string) string {
	if s.image == "" {
		for _, name := range []string{"one", "two"} {
			_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node(name, "test-1a",
				cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 16, DiskGiB: 1000}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
			s.Must(err)
		}
		image, _, err := s.AddImage(s.t.Context(), s.Root.Account, "image", 1)
		s.Must(err)
		s.image = image.ID
	}
	defer time.Sleep(time.Minute)
	return s.Root.Query("ec2:RunInstances",
		append(more, "ImageId", s.image, "InstanceType", "t3.nano", "MinCount", "1", "MaxCount", "1")...).
		OK().Field("instanceId")
}

func (s *alarmSite) instance(id string) (i cloud.Instance) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, err = ec2.Instances.Get(ctx, rx, s.Root.Account, id)
		return err
	}))
	return i
}
