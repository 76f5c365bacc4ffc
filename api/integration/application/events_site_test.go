package application

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	sqs "eucad/api/sqs/wire"
	"eucad/roles/sim"
	"eucad/store/cloud"
	"eucad/store/storetest"
)

const (
	eventsDenied   = "AccessDeniedException"
	eventsInvalid  = "ValidationException"
	eventsNotFound = "ResourceNotFoundException"
)

// A user calls a simulated cloud.
type user struct {
	*servicetest.Client
	t testing.TB
}

// inSite runs a test in virtual time. The store must pass eucad check in the end.
func inSite(t *testing.T, test func(me, other user)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := servicetest.New(t)
		test(user{s.Root, t}, user{s.Other, t})
		if problems, err := storetest.Check(t, s.StoreFile()); err != nil || len(problems) > 0 {
			t.Errorf("eucad check: %v, %v", problems, err)
		}
	})
}

func eventsPairs(members ...any) object {
	in := object{}
	for pair := range slices.Chunk(members, 2) {
		in[pair[0].(string)] = pair[1]
	}
	return in
}

// call sends an action of EventBridge, or one such as "sqs:CreateQueue". Members are pairs of name and value.
func (u user) call(action string, members ...any) *servicetest.Response {
	body, err := json.Marshal(eventsPairs(members...))
	u.Site.Must(err)
	if !strings.Contains(action, ":") {
		action = "events:" + action
	}
	return u.JSON(action, string(body))
}

func (u user) arn(service, resource string) string {
	return "arn:aws:" + service + ":test-1:" + u.Account + ":" + resource
}

// admitting returns a policy for the services that act for u's account.
func (u user) admitting(action, resource string) string {
	return servicetest.Policy(fmt.Sprintf(`"Effect": "Allow", "Action": %q, "Resource": %q,
		"Principal": {"Service": ["events.amazonaws.com", "s3.amazonaws.com", "sns.amazonaws.com"]},
		"Condition": {"StringEquals": {"aws:SourceAccount": %q}}`, action, resource, u.Account))
}

func (u user) queue(name string, attributes ...any) string {
	arn := u.arn("sqs", name)
	u.call("sqs:CreateQueue", "QueueName", name,
		"Attributes", eventsPairs(append(attributes, "Policy", u.admitting("sqs:SendMessage", arn))...)).OK()
	return arn
}

// topic returns a topic that forwards to a queue.
func (u user) topic(queue string) string {
	arn := u.arn("sns", "topic")
	u.Query("sns:CreateTopic", "Name", "topic", "Attributes.entry.1.key", "Policy",
		"Attributes.entry.1.value", u.admitting("sns:Publish", arn)).OK()
	u.Query("sns:Subscribe", "TopicArn", arn, "Protocol", "sqs", "Endpoint", queue).OK()
	return arn
}

// role returns a role that may do everything.
func (u user) role(trusted string) string {
	arn := u.Query("iam:CreateRole", "RoleName", trusted, "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "`+trusted+`.amazonaws.com"}`)).
		OK().Field("Arn")
	u.Query("iam:PutRolePolicy", "RoleName", trusted, "PolicyName", "all", "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)).OK()
	return arn
}

func target(arn string, members ...any) object {
	return eventsPairs(append(members, "Arn", arn)...)
}

func (u user) putTargets(rule string, targets ...object) *servicetest.Response {
	for i, t := range targets {
		t["Id"] = fmt.Sprint(i)
	}
	return u.call("PutTargets", "Rule", rule, "Targets", targets)
}

func (u user) rule(name, pattern string, targets ...object) {
	u.t.Helper()
	u.call("PutRule", "Name", name, "EventPattern", pattern).OK()
	u.putTargets(name, targets...).OK()
}

const fromApp = `{"source": ["app"]}`

func (u user) put(detail string, members ...any) *servicetest.Response {
	entry := eventsPairs(append([]any{"Source", "app", "DetailType", "test", "Detail", detail}, members...)...)
	return u.call("PutEvents", "Entries", []object{entry})
}

// receive empties a queue. Each body is followed by its attributes, as NAME=value.
func (u user) receive(queue string) (all []string) {
	synctest.Wait()
	for {
		var out sqs.ReceiveMessageOutput
		u.call("sqs:ReceiveMessage", "QueueUrl", queue, "MessageAttributeNames", []string{"All"}).Decode(&out)
		if len(out.Messages) == 0 {
			return all
		}
		m := out.Messages[0]
		u.allowsRuleFor(*m.Body)
		for name, value := range m.MessageAttributes {
			*m.Body += " " + name + "=" + *value.StringValue
		}
		all = append(all, *m.Body)
		u.call("sqs:DeleteMessage", "QueueUrl", queue, "ReceiptHandle", m.ReceiptHandle).OK()
	}
}

// allowsRuleFor keeps api/events/sent.txt complete.
func (u user) allowsRuleFor(body string) {
	var e object
	json.Unmarshal([]byte(body), &e) // other messages have no source
	if source, _ := e["source"].(string); strings.HasPrefix(source, "aws.") && e["detail-type"] != nil {
		u.call("PutRule", "Name", "probe", "State", "DISABLED",
			"EventPattern", fmt.Sprintf(`{"source": [%q], "detail-type": [%q]}`, source, e["detail-type"])).OK()
		u.call("DeleteRule", "Name", "probe").OK()
	}
}

// expect requires one message for each of want, in any order. A message must have all parts between " & ".
func (u user) expect(queue string, want ...string) {
	u.t.Helper()
	got := u.receive(queue)
	for _, parts := range want {
		i := slices.IndexFunc(got, func(m string) bool {
			return !slices.ContainsFunc(strings.Split(parts, " & "), func(p string) bool { return !strings.Contains(m, p) })
		})
		if i < 0 {
			u.t.Errorf("no message has %s", parts)
			continue
		}
		got = slices.Delete(got, i, i+1)
	}
	if len(got) > 0 {
		u.t.Errorf("unexpected messages:\n%s", strings.Join(got, "\n"))
	}
}

// expectSum checks a metric. Dimensions are pairs of name and value.
func (u user) expectSum(want, metric string, dimensions ...string) {
	u.t.Helper()
	u.ExpectMetric(want, "Sum", "AWS/Events", metric, dimensions...)
}

// equip adds a node, and returns the parameters that launch an instance with one CPU.
func (u user) equip(cpus int) []string {
	_, err := u.Site.AddHosts(u.t.Context(), sim.HostOptions{Node: cloud.Node{Name: "n1", Zone: "test-1a",
		Arch: "x86_64", Kind: "sim", CPUs: cpus, MemoryMiB: cpus << 10, DiskGiB: 10_000}})
	u.Site.Must(err)
	m, _, err := u.Site.AddImage(u.t.Context(), u.Account, "tiny", 1)
	u.Site.Must(err)
	return []string{"ImageId", m.ID, "InstanceType", "t2.nano", "MinCount", "1", "MaxCount", "1"}
}

func (u user) restart(downtime time.Duration) {
	u.Site.Must(u.Site.Stop())
	time.Sleep(downtime)
	u.Site.Must(u.Site.Start(u.t.Context()))
}
