package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestCloudFormationExample takes the manual's web service through a release and a broken one, under load.
func TestCloudFormationExample(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	template, err := filepath.Abs("../../docs/examples/cloudformation/web-service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	inventory := func() string {
		return strings.Join([]string{
			h.text("ec2 describe-vpcs --query Vpcs[].VpcId"),
			h.text("ec2 describe-internet-gateways --query InternetGateways[].InternetGatewayId"),
			h.text("ec2 describe-launch-templates"),
			h.text("ec2 describe-instances --query Reservations[].Instances[?State.Name!='terminated'][].InstanceId"),
			h.text("elbv2 describe-load-balancers"), h.text("elbv2 describe-target-groups"),
			h.text("autoscaling describe-auto-scaling-groups"), h.text("cloudwatch describe-alarms"),
			h.text("cloudformation describe-stacks")}, "\n")
	}
	before, stack := inventory(), "web"
	events := func() string {
		return h.text("cloudformation describe-stack-events --stack-name", stack,
			"--query", "reverse(StackEvents)[].[Timestamp,LogicalResourceId,ResourceStatus,ResourceStatusReason]")
	}
	deploy := func(want string, parameters ...string) {
		t.Helper()
		out, err := h.aws(append([]string{"cloudformation", "deploy", "--stack-name", "web", "--template-file", template,
			"--parameter-overrides"}, parameters...)...)
		h.eventually("the stack is at rest", func() error { // the command ends when a rollback begins
			got := h.text("cloudformation describe-stacks --stack-name web --query Stacks[0].StackStatus")
			if strings.HasSuffix(got, "_IN_PROGRESS") {
				return fmt.Errorf("it is %s", got)
			}
			if got != want || (err != nil) != strings.Contains(want, "ROLLBACK") {
				t.Fatalf("deploy %s: the stack is %s, want %s: %v\n%s\n%s", parameters, got, want, err, out, events())
			}
			return nil
		})
	}

	deploy("CREATE_COMPLETE", "Image="+image)
	stack = h.text("cloudformation describe-stacks --stack-name web --query Stacks[0].StackId")
	b := alb{machine: &h.machine, addr: h.text("ec2 describe-network-interfaces --query "+
		"NetworkInterfaces[0].Association.PublicIp --filters", "Name=description,Values=ELB app/*")}
	group := h.text("autoscaling describe-auto-scaling-groups --query AutoScalingGroups[0].AutoScalingGroupName")
	serving := func(release string, n int) (ids []string) {
		t.Helper()
		h.eventually(fmt.Sprintf("%d instances serve release %s", n, release), func() error {
			ids = strings.Fields(h.text("autoscaling describe-auto-scaling-instances",
				"--query", "sort(AutoScalingInstances[].InstanceId)"))
			out, err := h.try("curl", "-fsS", "--noproxy", "*", "-m", "30", "http://"+b.addr+"/?[1-12]")
			answers := slices.Compact(slices.Sorted(strings.SplitSeq(out, "\n")))
			if len(ids) != n || !slices.EqualFunc(answers, ids, func(a, id string) bool { return a == release+" "+id }) {
				return fmt.Errorf("the group has %q, and the answers are %q: %v", ids, answers, err)
			}
			return nil
		})
		return ids
	}
	first := serving("1", 2)

	progress, stop := b.load(b.addr + "/")
	deploy("UPDATE_COMPLETE", "Release=2")
	second := serving("2", 2)
	progress()
	deploy("UPDATE_ROLLBACK_COMPLETE", "Release=3", "ServerPort=81")
	if now := serving("2", 2); !slices.Equal(now, second) {
		t.Errorf("the instances are %q after the rollback, want %q", now, second)
	}
	progress()
	t.Logf("%d requests during the updates", stop())
	all := events()
	for _, id := range slices.Concat(first, second) {
		if !strings.Contains(all, "Received SUCCESS signal with UniqueId "+id) {
			t.Errorf("%s has not signalled", id)
		}
	}
	if !strings.Contains(all, "Received 1 FAILURE signal(s)") {
		t.Error("the broken release has not signalled its failure")
	}
	if got := h.text("autoscaling describe-auto-scaling-groups --query",
		"AutoScalingGroups[0].[MinSize,DesiredCapacity,length(SuspendedProcesses)]"); got != "2\t2\t0" {
		t.Errorf("the group's minimum, capacity and suspended processes are %q after the rollback", got)
	}

	// Three minutes of load would do the same; TestAutoScalingExample waits for real alarms.
	alarm := h.text("cloudwatch describe-alarms --query MetricAlarms[0].AlarmName --alarm-name-prefix",
		"TargetTracking-"+group+"-AlarmHigh")
	h.eventually("the group scales out", func() error { // not while its instances warm up
		h.text("cloudwatch set-alarm-state --state-value OK --state-reason idle --alarm-name", alarm)
		h.text("cloudwatch set-alarm-state --state-value ALARM --state-reason load --alarm-name", alarm,
			"--state-reason-data", `{"recentDatapoints": [80, 80, 80]}`)
		got := h.text("autoscaling describe-auto-scaling-groups --query AutoScalingGroups[0].DesiredCapacity")
		if got != "3" {
			return fmt.Errorf("its desired capacity is %s", got)
		}
		return nil
	})
	serving("2", 3)

	h.text("cloudformation delete-stack --stack-name web")
	if out, err := h.aws("cloudformation", "wait", "stack-delete-complete", "--stack-name", stack); err != nil {
		t.Errorf("the deletion: %v\n%s", err, out)
	}
	t.Log(events())
	if after := inventory(); after != before {
		t.Errorf("the account has:\n%s\nwant:\n%s", after, before)
	}
	h.clean()
}
