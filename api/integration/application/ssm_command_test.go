package application

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/service/servicetest"
	"eucad/api/ssm/channel"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

func TestCommandByTag(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		queue, topic := s.eventQueue(), s.do("sns:CreateTopic Name=t").OK().Field("TopicArn")
		s.Root.JSON("events:PutRule", `{"Name": "all", "EventPattern": "{\"source\": [\"aws.ssm\"]}"}`).OK()
		notices := s.addQueue("notices")
		s.do("sns:Subscribe Protocol=sqs Endpoint=" + notices + " TopicArn=" + topic).OK()
		web, other := []*testAgent{s.launch("web"), s.launch("web"), s.launch("web")}, s.launch("db")
		slices.SortFunc(web, func(a, b *testAgent) int { return strings.Compare(a.Instance, b.Instance) })
		s.ssm("DescribeInstanceInformation", `"Filters": [{"Key": "tag:Role", "Values": ["db"]}]`).
			OK(other.Instance, "Online", "Linux")

		id := s.ssm("SendCommand", shellScript+webTargets+`, "MaxConcurrency": "1", "ServiceRoleArn": %q,
			"NotificationConfig": {"NotificationArn": %q, "NotificationEvents": ["Failed"]}`,
			s.addRole("notifier", `"Service": "ssm.amazonaws.com"`), topic).OK(`"TargetCount":3`).Field("CommandId")
		web[1].expectNothing()
		if job := web[0].finish("Success", "hush-output").Job; fmt.Sprint(job.Parameters["commands"]) != "[echo hush-input]" {
			s.t.Errorf("the job's parameters are %v", job.Parameters)
		}
		web[1].finish("Failed", "")
		web[2].expectNothing()
		other.expectNothing()
		web[0].expect(id, "Success", `"StandardOutputContent":"hush-output"`)
		web[2].expect(id, "Terminated", "MaxErrors")
		s.ssm("ListCommands", `"InstanceId": %q`, web[0].Instance).
			OK(`"Status":"Failed"`, `"ErrorCount":1`, `"CompletedCount":3`, "hush-input")
		token := s.ssm("ListCommandInvocations", `"MaxResults": 2, "Details": true`).OK("hush-output").Field("NextToken")
		s.ssm("ListCommandInvocations", `"MaxResults": 2, "Details": true, "NextToken": %q`, token).OK(web[2].Instance)

		s.ssm("PutParameter", `"Name": "p", "Type": "String", "Value": "v"`).OK()
		wait(time.Minute)
		s.expectEvents(queue, "EC2 Command Status-change Notification", "Parameter Store Change",
			"EC2 Command Invocation Status-change Notification")
		if got := s.receive(notices); len(got) != 1 {
			s.t.Errorf("the topic has had %d notifications, want 1", len(got))
		}
		s.do("cloudwatch:ListMetrics Namespace=AWS/SSM-RunCommand").OK("CommandsFailed")
		for _, suffix := range []string{"", "-wal"} {
			if stored, _ := os.ReadFile(s.StoreFile() + suffix); bytes.Contains(stored, []byte("hush-")) {
				s.t.Error("the store has a command's text or output in the clear")
			}
		}
	})
}

func TestCommandIsResentOnlyWhileTheAgentRemembers(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a := s.launch("web")
		id := a.send()
		s.Must(a.Acknowledge(a.next().JobID, channel.JobBusy))
		wait(4 * time.Second)
		a.next() // dropped, as by a starting agent
		s.restart(time.Minute)
		job := a.connect().next().JobID
		s.Must(a.Acknowledge(job, channel.JobDuplicate))
		a.expect(id, "InProgress")
		s.restart(time.Minute)
		a.connect().expectNothing()
		s.Must(a.Reply(job, "Success", "first"))
		s.Must(a.Reply(job, "Failed", "second"))
		a.expect(id, "Success", "first")

		for _, forget := range []func(){
			func() { s.restart(11 * time.Minute) },
			func() { s.change("ec2:RebootInstances InstanceId.1=" + a.Instance) },
		} {
			id = s.ssm("SendCommand", shellScript+webTargets+`, "TimeoutSeconds": 720`).OK().Field("CommandId")
			a.next()
			a.disconnect()
			forget()
			a.connect().expectNothing()
		}
		wait(15 * time.Minute)
		a.expectNothing()
		a.expect(id, "DeliveryTimedOut", "may have run")
	})
}

func TestCommandsAndSessionsEndWithARestore(t *testing.T) {
	simulateRestores(t, func(r *restoreSite) {
		s := newAgentSite(r.scalingSite)
		a, late := s.launch("web"), s.launch("db")
		session := a.openSession(s.Root)
		a.disconnect()
		id := a.send()
		const association = `"Name": "AWS-RunShellScript", "Parameters": {"commands": ["x"]},
			"Targets": [{"Key": "tag-key", "Values": ["New"]}]`
		s.ssm("CreateAssociation", association).OK()
		withdrawn := s.ssm("CreateAssociation", association).OK().Field("AssociationId")
		s.tag(late.Instance, "New", "yes")
		path := r.backUp()
		s.ssm("DeleteAssociation", `"AssociationId": %q`, withdrawn).OK()
		a.connect().finish("Success", "")
		late.connect().finish("Success", "")

		r.restore(path)
		a.connect().expectNothing()
		late.connect().expectNothing()
		a.expect(id, "Terminated", "restored")
		s.ssm("DescribeAssociation", `"AssociationId": %q`, withdrawn).OK()
		session.expectNoResume()
		session.reconnectAgent()
		session.expectClosed(session.shell, "")
	})
}

func TestCommandEndings(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a := s.launch("web")
		id := a.send()
		job := a.next().JobID
		s.ssm("CancelCommand", `"CommandId": %q`, id).OK()
		if got := a.next().Cancel.JobID; got != job {
			s.t.Errorf("cancelled %q, want %q", got, job)
		}
		s.Must(a.Reply(job, "Cancelled", ""))
		a.expect(id, "Cancelled")

		id = a.send()
		s.Must(a.Acknowledge(a.next().JobID, "51408"))
		a.expect(id, "Failed", "refused")

		id = s.ssm("SendCommand", webTargets+`, "TimeoutSeconds": 30, "DocumentName": "AWS-RunShellScript",
			"Parameters": {"commands": ["x"], "executionTimeout": ["10"]}`).OK().Field("CommandId")
		a.finish("SuccessAndReboot", "")
		a.expect(id, "InProgress")
		a.disconnect()
		unsent := s.ssm("SendCommand", shellScript+webTargets+`, "TimeoutSeconds": 30`).OK().Field("CommandId")
		wait(2 * time.Minute)
		a.expect(unsent, "DeliveryTimedOut", "did not run")
		wait(4 * time.Minute)
		a.expect(id, "InProgress") // the agent may still repeat a lost result
		wait(2 * time.Minute)
		a.expect(id, "ExecutionTimedOut")

		id = a.send()
		s.operate("suspend")
		wait(2 * time.Minute)
		s.operate("resume")
		a.connect().expectNothing()
		a.expect(id, "Cancelled", "suspended")

		a.disconnect()
		id = a.send()
		s.do("ec2:TerminateInstances InstanceId.1=" + a.Instance).OK()
		wait(2 * time.Minute)
		a.expect(id, "Undeliverable")
		a.command(s.Root).Fails("InvalidInstanceId", "terminated")
	})
}

func TestRevocationCancelsARunningCommand(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a, user := s.launch("web"), s.Root.AddUser("eve", servicetest.Policy(
			`"Effect": "Allow", "Action": "ssm:SendCommand", "Resource": "*"`))
		id := a.command(user).OK().Field("CommandId")
		job := a.next().JobID
		s.Must(a.Acknowledge(job, "200"))
		s.do("iam:UpdateAccessKey Status=Inactive UserName=eve AccessKeyId=" + user.KeyID).OK()
		s.operate("revoke-sessions")
		s.ssm("GetConnectionStatus", `"Target": %q`, a.Instance).OK("notconnected")
		wait(4 * time.Second)
		if got := a.next().Cancel.JobID; got != job {
			s.t.Errorf("cancelled %q, want %q", got, job)
		}
		s.Must(a.Reply(job, "Cancelled", ""))
		a.expect(id, "Cancelled", "revoked")
	})
}

func TestInstanceGetsOnlyItsOwnWork(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a, neighbour, ctx := s.launch("web"), s.launch("db"), s.t.Context()
		session := a.openSession(s.Root)
		for kind, id := range map[string]string{"control": a.Instance, "data": session.id} {
			if _, err := neighbour.Open(ctx, kind, id); !strings.Contains(fmt.Sprint(err), "Only the instance itself") {
				s.t.Errorf("an instance with the same role opens the %s channel: %v", kind, err)
			}
			s.Root.REST("ssmmessages", "POST", "/v1/"+kind+"-channel/"+id, "{}").Fails("AccessDeniedException")
		}
		s.Root.REST("ec2messages", "POST", "/", "{}", "X-Amz-Target", "EC2WindowsMessageDeliveryService.GetMessages").
			OK(`"Messages":[]`)
		id := a.send()
		s.Must(neighbour.Reply(a.next().JobID, "Success", "forged"))
		s.Must(neighbour.Send(channel.TypeTaskComplete, channel.TaskComplete{TaskID: session.id, FinalTaskStatus: "Failed"}))
		a.expect(id, "Pending")
		session.exchange()
		s.ssm("DescribeSessions", `"State": "Active"`).OK(`"Connected"`)
		a.command(s.Other).Fails("InvalidInstanceId")
		ssmCall(s.Other, "GetCommandInvocation", `"CommandId": %q, "InstanceId": %q`, id, a.Instance).
			Fails("InvocationDoesNotExist")
		ssmCall(s.Other, "CancelCommand", `"CommandId": %q`, id).Fails("InvalidCommandId")

		user := s.Root.AddUser("ann", servicetest.Policy(onWebInstances("ssm:SendCommand"),
			`"Effect": "Allow", "Action": "ssm:SendCommand", "Resource": "arn:aws:ssm:*::document/AWS-RunShellScript"`))
		neighbour.command(user).Fails("AccessDeniedException")
		id = ssmCall(user, "SendCommand", shellScript+`"Targets": [{"Key": "tag-key", "Values": ["Role"]}]`).OK().
			Field("CommandId")
		a.next()
		neighbour.expect(id, "AccessDenied")

		s.operate("revoke-sessions")
		neighbour.send()
		neighbour.expectNothing() // its channel has the revoked credentials
		neighbour.Agent = s.Agent(neighbour.Instance)
		neighbour.connect().next()
	})
}

func onWebInstances(action string) string {
	return `"Effect": "Allow", "Action": "` + action + `", "Resource": "arn:aws:ec2:*:*:instance/*",
		"Condition": {"StringEquals": {"ssm:resourceTag/Role": "web"}}`
}

func TestCommandHistoryIsBounded(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a := s.launch("web")
		s.changeAccount(func(a *cloud.Account) {
			a.Limits = cloud.Limits{Set: map[string]int64{"ssm-history-bytes": 100_000}}
		})
		var ids []string
		for range 6 {
			ids = append(ids, a.send())
			a.finish("Success", strings.Repeat("x", 10_000))
		}
		s.ssm("ListCommands", `"CommandId": %q`, ids[0]).Fails("InvalidCommandId")
		a.expect(ids[5], "Success", "xxx")

		changeRow(s.scalingSite, ssm.Commands, ids[4], func(c *ssm.Command) { c.Ended = c.Ended.AddDate(0, 0, -31) })
		s.change("ec2:TerminateInstances InstanceId.1=" + a.Instance)
		s.restart(0)
		a.expect(ids[5], "Success")
		s.ssm("ListCommands", `"CommandId": %q`, ids[4]).Fails("InvalidCommandId")
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			none, err := ssm.Agents.None(ctx, rx)
			if !none {
				s.t.Error("the terminated instance's agent is still stored")
			}
			return err
		}))
	})
}

func TestExplainNamesWhatAnAgentLacks(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		launched := s.change("ec2:RunInstances MinCount=1 MaxCount=1" + version + "1")
		id, group := launched.Field("instanceId"), launched.Field("groupId")
		expect := func(want ...string) {
			s.t.Helper()
			var e admin.Explanation
			adminCall(s.t, s.Site, "GET", "/instances/"+id+"/explain", &e)
			if !slices.EqualFunc(e.SystemsManager, want, strings.Contains) {
				s.t.Fatalf("explain = %q, want %q", e.SystemsManager, want)
			} else if want != nil {
				s.ssm("StartSession", `"Target": %q`, id).Fails("TargetNotConnected", want...)
			}
		}
		s.tag(s.vpc, cloud.AWSNamesTag, "off")
		expect("No role: the instance has no", "No route: ssm.test-1.amazonaws.com leads to Amazon")
		s.change("ec2:AssociateIamInstanceProfile IamInstanceProfile.Name=agent InstanceId=" + id)
		s.tag(s.vpc, cloud.AWSNamesTag, "regional")
		expect("no SSM Agent has called")
		a := (&testAgent{Agent: s.Agent(id), site: s}).connect()
		expect()
		a.disconnect()
		expect("has called before")

		closed := s.do("ec2:CreateSecurityGroup GroupName=closed GroupDescription=x").OK().Field("groupId")
		s.change("ec2:CreateVpcEndpoint VpcEndpointType=Interface ServiceName=com.amazonaws.test-1.ssmmessages VpcId=" +
			s.vpc + " SecurityGroupId.1=" + closed + " SubnetId.1=" + launched.Field("subnetId"))
		expect("must admit TCP port 443")
		s.change("ec2:RevokeSecurityGroupEgress IpPermissions.1.IpProtocol=-1 IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0 " +
			"GroupId=" + group)
		s.do("iam:DetachRolePolicy RoleName=agent PolicyArn=arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore").OK()
		expect("may not call ssm:UpdateInstanceInformation", "port 443 of 169.254.172.2")
	})
}
