package application

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// suspend suspends the account as the operator does, and resumes it after a time.
func (s *scalingSite) suspend(query string, d time.Duration) {
	post := func(action string) {
		w := httptest.NewRecorder()
		s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest("POST", "/accounts/first/"+action, nil))
		if w.Code != http.StatusOK {
			s.t.Fatalf("%s: %s", action, w.Body)
		}
	}
	post("suspend" + query)
	wait(d)
	post("resume")
	wait(10 * time.Second)
}

func TestSuspensionKeepsInstances(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		id := s.create(1, "")[0].ID
		expect := func(want cloud.InstanceState) {
			s.t.Helper()
			s.expectState(id, "InService")
			if s.expect(byState, "1 InService"); s.row(id).State != want {
				s.t.Fatalf("the instance is %s, want %s", s.row(id).State, want)
			}
		}
		limit := func(statements ...string) {
			changeRow(s, iam.AccountPolicies, s.Root.Account, func(p *iam.AccountPolicy) {
				p.AccountID, p.Document = s.Root.Account, servicetest.Policy(statements...)
			})
		}
		s.suspend("?stop=true", 0)
		expect(cloud.Running)

		limit(allowAll, `"Effect": "Deny", "Action": "ec2:StartInstances", "Resource": "*"`)
		s.suspend("?stop=true", time.Minute)
		expect(cloud.Stopped)
		s.activities("Starting EC2 instance", "tries again")
		limit(allowAll)
		wait(time.Minute)
		expect(cloud.Running)

		s.change("ec2:StopInstances InstanceId.1=" + id)
		s.expectState(id, "")
	})
}

func TestSuspensionRestartsHooks(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		const hook = " LifecycleHookSpecificationList.member.1."
		id := s.create(1, hook+"LifecycleHookName=h"+hook+"HeartbeatTimeout=60"+
			hook+"LifecycleTransition=autoscaling:EC2_INSTANCE_LAUNCHING")[0].ID
		s.suspend("?stop=true", 3*time.Minute)
		s.expectState(id, "Pending:Wait")
		wait(time.Minute)
		s.expectState(id, "")
	})
}

func TestSuspensionFiresNoAlarm(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.change("cloudwatch:PutMetricData Namespace=app MetricData.member.1.MetricName=up MetricData.member.1.Value=1")
		wait(time.Minute)
		s.change("cloudwatch:PutMetricAlarm AlarmName=up Namespace=app MetricName=up Statistic=Sum Period=60 " +
			"EvaluationPeriods=1 Threshold=1 ComparisonOperator=LessThanThreshold TreatMissingData=breaching")
		wait(time.Minute)
		s.suspend("", 10*time.Minute)
		s.do("cloudwatch:DescribeAlarms").OK("<StateValue>OK<")
		wait(10 * time.Minute)
		s.do("cloudwatch:DescribeAlarms").OK("<StateValue>ALARM<")
	})
}

func TestWarmPoolObeysRevocation(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		role := s.addRole("deploy", `"AWS": "`+s.Root.Account+`"`)
		user := s.Root.AddUser("ci", servicetest.Policy(allowAll))
		session := user.Session(scalingCall(user, "sts:AssumeRole RoleSessionName=ci RoleArn="+role).OK())
		scalingCall(session, creation(0)+zoneA+version+"1").OK()
		s.change("PutWarmPool" + web + "MaxGroupPreparedCapacity=2")
		s.scale(1)
		s.activities("from warm pool")
		s.changeAccount(func(a *cloud.Account) { a.SessionEpoch = "new" })
		s.scale(2)
		if n := strings.Count(s.do("ec2:DescribeInstances").OK().Body, "<name>running<"); n != 1 {
			t.Errorf("%d instances run, want 1", n)
		}
	})
}
