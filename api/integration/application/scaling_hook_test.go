package application

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"time"

	"eucad/api/imds"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// putHook names the hook after its transition.
func putHook(transition string) string {
	return "PutLifecycleHook" + web + "LifecycleHookName=" + transition +
		" LifecycleTransition=autoscaling:EC2_INSTANCE_" + transition + " "
}

// addHooks adds both hooks, and returns their queue.
func (s *scalingSite) addHooks(more string) string {
	queue := s.addQueue("hooks")
	more += " NotificationTargetARN=" + queue + " RoleARN=" + s.addRole("hooks", `"Service": "autoscaling.amazonaws.com"`)
	s.do(putHook("LAUNCHING") + more).OK()
	s.do(putHook("TERMINATING") + more).OK()
	s.expectEvents(queue, "autoscaling:TEST_NOTIFICATION")
	return queue
}

func (m message) action() string {
	return web + "LifecycleHookName=" + m.LifecycleHookName + " LifecycleActionToken=" + m.LifecycleActionToken
}

func (m message) completion(result string) string {
	return "CompleteLifecycleAction LifecycleActionResult=" + result + m.action()
}

// targetState asks the metadata handler of the instance's simulated node.
func (s *scalingSite) targetState(of instance) string {
	i, w := s.row(of.ID), httptest.NewRecorder()
	imds.Handler(func(context.Context, netip.Addr) (cloud.Metadata, bool) {
		return s.Host(i.Node).Agent().Metadata(i.VpcID, i.PrivateIP)
	}, imds.Options{TokenKey: make([]byte, 32)}).ServeHTTP(w,
		httptest.NewRequest(http.MethodGet, "/latest/meta-data/autoscaling/target-lifecycle-state", nil))
	return w.Body.String()
}

func TestLifecycleHooks(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		events, queue := s.eventQueue(), s.addHooks("HeartbeatTimeout=60 NotificationMetadata=hello")
		untrusting := s.addRole("other", `"Service": "ec2.amazonaws.com"`)
		s.do(putHook("LAUNCHING")+"RoleARN="+untrusting).Fails(validation, "Unable to publish test message")
		topic, notices := s.do("sns:CreateTopic Name=scaling").OK().Field("TopicArn"), s.addQueue("notices")
		s.do("sns:Subscribe Protocol=sqs Attributes.entry.1.key=RawMessageDelivery Attributes.entry.1.value=true " +
			"Endpoint=" + notices + " TopicArn=" + topic).OK()
		s.do("PutNotificationConfiguration" + web + "NotificationTypes.member.1=autoscaling:EC2_INSTANCE_LAUNCH_ERROR " +
			"NotificationTypes.member.2=autoscaling:EC2_INSTANCE_TERMINATE TopicARN=" + topic).OK()

		s.scale(1)
		launch := s.receive(queue)[0]
		if launch.NotificationMetadata != "hello" || launch.Origin != "EC2" || launch.Destination != "AutoScalingGroup" {
			s.t.Errorf("message = %+v", launch)
		}
		for range 3 {
			wait(40 * time.Second)
			s.do("RecordLifecycleActionHeartbeat" + launch.action()).OK()
		}
		s.restart(2 * time.Minute) // an outage must not make the action time out
		wait(10 * time.Second)
		s.expect(byState, "1 Pending:Wait")
		s.expect(s.targetState, "1 InService")
		s.change(launch.completion("CONTINUE"))
		s.do(launch.completion("CONTINUE")).Fails(validation, "No active Lifecycle Action")
		s.expect(byState, "1 InService")

		s.scale(0)
		s.expect(byState, "1 Terminating:Wait")
		s.expect(s.targetState, "1 Terminated")
		s.change("DeleteLifecycleHook" + web + "LifecycleHookName=TERMINATING")
		s.scale(1)
		wait(time.Minute)
		s.expect(byState, "")
		s.activities("Heartbeat Timeout")
		s.expectEvents(notices, "autoscaling:TEST_NOTIFICATION", "autoscaling:EC2_INSTANCE_LAUNCH_ERROR",
			"autoscaling:EC2_INSTANCE_TERMINATE")
		s.expectEvents(events, "EC2 Instance-launch Lifecycle Action", "EC2 Instance Launch Successful",
			"EC2 Instance-terminate Lifecycle Action", "EC2 Instance Terminate Successful", "EC2 Instance Launch Unsuccessful")
	})
}

// killAfter lets the store make some more commits. It then refuses all others, and replaces the front end.
func (s *scalingSite) killAfter(commits int) {
	db := s.FrontEnd().DB()
	for range commits {
		select {
		case <-db.Changed():
		case <-time.After(time.Second):
		}
	}
	db.Pause()
	if err := s.Stop(); cloud.FaultCode(err) != "Unavailable" { // its last writes were refused
		s.Must(err)
	}
	s.Must(s.Start(s.t.Context()))
}

// The test records what a consumer of the hooks sees of each instance, while front ends end at random commits.
func TestKillsLaunchNothingTwiceAndForgetNoHook(t *testing.T) {
	seeds := uint64(2)
	if tier.Full() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			simulate(t, func(s *scalingSite) { s.scaleWithKills(rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func (s *scalingSite) scaleWithKills(random *rand.Rand) {
	s.create(0, "")
	queue, histories, size := s.addHooks(""), map[string][]string{}, 2+random.IntN(2)
	for _, step := range []struct {
		request string
		hooks   int
	}{
		{fmt.Sprint("SetDesiredCapacity"+web+"DesiredCapacity=", size), size},
		{"StartInstanceRefresh" + web, 2 * size},
		{"SetDesiredCapacity" + web + "DesiredCapacity=0", size},
	} {
		s.do(step.request).OK()
		for kills := 0; step.hooks > 0; kills++ {
			if s.killAfter(random.IntN(4)); kills > 200 {
				s.t.Fatalf("%s: %d hooks are missing from %v", step.request, step.hooks, histories)
			}
			for _, m := range s.receive(queue) {
				id := m.EC2InstanceId
				histories[id] = append(histories[id], m.LifecycleHookName+" "+string(s.row(id).State))
				s.do(m.completion("CONTINUE")).OK()
				step.hooks--
			}
		}
		wait(10 * time.Second)
	}
	s.expect(byState, "")
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
		all, err := ec2.Instances.All(ctx, rx)
		if len(all) != 2*size {
			s.t.Errorf("%d instances were launched, want %d", len(all), 2*size)
		}
		for _, i := range all {
			got := append(histories[i.ID], string(i.State))
			if want := []string{"LAUNCHING running", "TERMINATING running", "terminated"}; !slices.Equal(got, want) {
				s.t.Errorf("history of %s = %q, want %q", i.ID, got, want)
			}
		}
		return err
	}))
}
