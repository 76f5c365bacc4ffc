package application

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	web        = " AutoScalingGroupName=web "
	zoneA      = " AvailabilityZones.member.1=test-1a "
	bothZones  = zoneA + "AvailabilityZones.member.2=test-1b "
	version    = " LaunchTemplate.LaunchTemplateName=app LaunchTemplate.Version="
	validation = "ValidationError"
)

// scalingSite has two zones with one node each, and the launch template "app". Most tests call their group "web".
type scalingSite struct {
	*servicetest.Site
	t     testing.TB
	image string
}

func newScalingSite(t testing.TB, change ...func(*sim.Options)) *scalingSite {
	zones := func(o *sim.Options) { o.Zones = []string{"test-1a", "test-1b"} }
	s := &scalingSite{Site: servicetest.New(t, append(change, zones)...), t: t}
	s.addHost("a1", "test-1a")
	s.addHost("b1", "test-1b")
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	s.image = image.ID
	s.do("ec2:CreateLaunchTemplate LaunchTemplateName=app LaunchTemplateData.InstanceType=t2.nano " +
		"LaunchTemplateData.ImageId=" + s.image).OK()
	s.changeAccount(func(a *cloud.Account) { a.Limits.Unlimited = true })
	return s
}

func simulate(t *testing.T, test func(*scalingSite), change ...func(*sim.Options)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newScalingSite(t, change...)) })
}

func (s *scalingSite) addHost(name, zone string) {
	_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: sim.Node(name, zone,
		cloud.Capacity{CPUs: 128, MemoryMiB: 1 << 18, DiskGiB: 1 << 16}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	s.Must(err)
}

// scalingCall takes an action and its parameters as NAME=VALUE, followed by pairs whose values have spaces.
func scalingCall(c *servicetest.Client, line string, pairs ...string) *servicetest.Response {
	words := strings.Fields(line)
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		pairs = append(pairs, name, value)
	}
	if !strings.Contains(words[0], ":") {
		words[0] = "autoscaling:" + words[0]
	}
	return c.Query(words[0], pairs...)
}

func (s *scalingSite) do(line string, pairs ...string) *servicetest.Response {
	return scalingCall(s.Root, line, pairs...)
}

// change makes a call that must succeed, and lets the group react.
func (s *scalingSite) change(line string) *servicetest.Response {
	s.t.Helper()
	defer wait(5 * time.Second)
	return s.do(line).OK()
}

func wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func creation(desired int) string {
	return fmt.Sprint("CreateAutoScalingGroup"+web+"MinSize=0 MaxSize=20 DesiredCapacity=", desired, " ")
}

// create makes the group from version 1 of the template, in both zones.
func (s *scalingSite) create(desired int, more string) []instance {
	s.t.Helper()
	s.change(creation(desired) + bothZones + version + "1 " + more)
	return s.instances()
}

func (s *scalingSite) scale(desired int) {
	s.t.Helper()
	s.change(fmt.Sprint("SetDesiredCapacity"+web+"DesiredCapacity=", desired))
}

func (s *scalingSite) newVersion(data string) {
	s.do("ec2:CreateLaunchTemplateVersion LaunchTemplateName=app SourceVersion=1 LaunchTemplateData." + data).OK()
}

type instance struct {
	ID      string `xml:"InstanceId"`
	Type    string `xml:"InstanceType"`
	Zone    string `xml:"AvailabilityZone"`
	State   string `xml:"LifecycleState"`
	Version string `xml:"LaunchTemplate>Version"`
}

func (s *scalingSite) instances() []instance {
	var out struct {
		All []instance `xml:"DescribeAutoScalingInstancesResult>AutoScalingInstances>member"`
	}
	s.Must(xml.Unmarshal([]byte(s.do("DescribeAutoScalingInstances").OK().Body), &out))
	return out.All
}

func byState(i instance) string   { return i.State }
func byZone(i instance) string    { return i.Zone }
func byType(i instance) string    { return i.Type }
func byVersion(i instance) string { return "v" + i.Version }

// expect compares the number of instances by some property with a text such as "2 InService, 1 Standby".
func (s *scalingSite) expect(by func(instance) string, want string) {
	s.t.Helper()
	counts := map[string]int{}
	for _, i := range s.instances() {
		counts[by(i)]++
	}
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[key], " ", key))
	}
	if got := strings.Join(parts, ", "); got != want {
		s.t.Fatalf("instances: %s; want %s\n%s", got, want, s.do("DescribeScalingActivities MaxRecords=3").Body)
	}
}

// expectState checks the lifecycle state of an instance; "" means that it is in no group.
func (s *scalingSite) expectState(id, want string) {
	s.t.Helper()
	if got := s.do("DescribeAutoScalingInstances InstanceIds.member.1=" + id).OK().Field("LifecycleState"); got != want {
		s.t.Fatalf("%s is %q, want %q\n%s", id, got, want, s.do("DescribeScalingActivities MaxRecords=3").Body)
	}
}

func (s *scalingSite) activities(texts ...string) string {
	s.t.Helper()
	return s.do("DescribeScalingActivities" + web).OK(texts...).Body
}

func (s *scalingSite) row(id string) (i cloud.Instance) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	}))
	return i
}

func changeRow[T any](s *scalingSite, table *store.Table[T], id string, change func(*T)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		row, _, err := table.Find(ctx, tx, id)
		if err != nil {
			return err
		}
		change(&row)
		return table.Put(ctx, tx, row)
	}))
}

func (s *scalingSite) changeAccount(change func(*cloud.Account)) {
	changeRow(s, store.Accounts, s.Root.Account, change)
}

func (s *scalingSite) restart(downtime time.Duration) {
	s.Must(s.Stop())
	time.Sleep(downtime)
	s.Must(s.Start(s.t.Context()))
}

const allowAll = `"Effect": "Allow", "Action": "*", "Resource": "*"`

// addRole returns the ARN of a role that may do anything. It has an instance profile of the same name.
func (s *scalingSite) addRole(name, principal string) string {
	arn := s.do("iam:CreateRole RoleName="+name, "AssumeRolePolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {`+principal+`}`)).OK().Field("Arn")
	s.do("iam:PutRolePolicy PolicyName=all RoleName="+name, "PolicyDocument", servicetest.Policy(allowAll)).OK()
	s.do("iam:CreateInstanceProfile InstanceProfileName=" + name).OK()
	s.do("iam:AddRoleToInstanceProfile InstanceProfileName=" + name + " RoleName=" + name).OK()
	return arn
}

// addQueue returns the ARN of a queue that topics and rules may send to.
func (s *scalingSite) addQueue(name string) string {
	s.do("sqs:CreateQueue Attribute.1.Name=Policy QueueName="+name, "Attribute.1.Value", servicetest.Policy(
		`"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*",
		"Principal": {"Service": ["sns.amazonaws.com", "events.amazonaws.com"]}`)).OK()
	return "arn:aws:sqs:test-1:" + s.Root.Account + ":" + name
}

// eventQueue returns a queue that gets the group's events.
func (s *scalingSite) eventQueue() string {
	queue := s.addQueue("events")
	s.Root.JSON("events:PutRule", `{"Name": "all", "EventPattern": "{\"source\": [\"aws.autoscaling\"]}"}`).OK()
	s.Root.JSON("events:PutTargets", `{"Rule": "all", "Targets": [{"Id": "q", "Arn": "`+queue+`"}]}`).OK()
	return queue
}

type message struct {
	Event, EC2InstanceId, LifecycleHookName, LifecycleActionToken, NotificationMetadata, Origin, Destination string

	DetailType string `json:"detail-type"`
}

// receive returns the messages that have arrived since the last call.
func (s *scalingSite) receive(queue string) (all []message) {
	for {
		var out struct{ Messages []struct{ Body string } }
		s.Must(json.Unmarshal([]byte(s.Root.JSON("sqs:ReceiveMessage",
			`{"QueueUrl": "`+queue+`", "MaxNumberOfMessages": 10, "VisibilityTimeout": 43200}`).OK().Body), &out))
		if len(out.Messages) == 0 {
			return all
		}
		for _, m := range out.Messages {
			all = append(all, message{})
			s.Must(json.Unmarshal([]byte(m.Body), &all[len(all)-1]))
		}
	}
}

func (s *scalingSite) expectEvents(queue string, types ...string) {
	s.t.Helper()
	got := s.receive(queue)
	for _, typ := range types {
		if !slices.ContainsFunc(got, func(m message) bool { return m.DetailType+m.Event == typ }) {
			s.t.Errorf("no event %q among %v", typ, got)
		}
	}
}
