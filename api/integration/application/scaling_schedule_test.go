package application

import (
	"strings"
	"testing"
	"time"
)

// Virtual time starts on 1 January 2000, at 00:00 UTC.
const putScheduled = "PutScheduledUpdateGroupAction" + web + "ScheduledActionName="

func TestScheduledActions(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		s.do(putScheduled+"morning MinSize=2 TimeZone=Asia/Tokyo", "Recurrence", "2 9 * * *").OK()
		s.do(putScheduled+"down DesiredCapacity=2", "Recurrence", "6,8 * * * *").OK()
		s.do(putScheduled + "once DesiredCapacity=99 StartTime=2000-01-01T00:01:00Z").OK()
		s.do(putScheduled+"short DesiredCapacity=3 StartTime=2000-01-01T00:03:00Z EndTime=2000-01-01T00:06:00Z",
			"Recurrence", "*/5 * * * *").OK()
		wait(2 * time.Minute)
		s.expect(byState, "2 InService")
		s.activities("the scheduled action morning", "Desired capacity:99 must be between")
		wait(time.Minute)
		s.expectDesired(3)

		s.scale(4)
		s.restart(0)
		wait(time.Second)
		s.change("SuspendProcesses" + web + "ScalingProcesses.member.1=ScheduledActions")
		wait(2 * time.Minute)
		s.change("ResumeProcesses" + web)
		s.expectDesired(4)
		if body := s.do("DescribeScheduledActions").OK("2000-01-02T00:02:00").Body; strings.Count(body, "<member>") != 2 {
			t.Errorf("finished actions remain: %s", body)
		}

		// The outage misses down, up and down again.
		s.do(putScheduled + "up DesiredCapacity=9 StartTime=2000-01-01T00:07:00Z").OK()
		s.restart(3 * time.Minute)
		wait(time.Second)
		s.expectDesired(2)
	})
}

func TestInvalidSchedules(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.create(0, "")
		const tomorrow = " StartTime=2000-01-02T00:00:00Z"
		for _, parameters := range []string{tomorrow, "MinSize=1", "MinSize=2 MaxSize=1" + tomorrow,
			"MinSize=1 StartTime=1999-01-01T00:00:00Z", "MinSize=1 Recurrence=@daily", "MinSize=1 TimeZone=Local" + tomorrow,
			"MinSize=1 EndTime=2000-01-01T12:00:00Z" + tomorrow,
		} {
			s.do(putScheduled + "a " + parameters).Fails(validation)
		}
		action := func(n string) string {
			return strings.ReplaceAll(" MinSize=1 ScheduledActionName="+n+tomorrow, " ",
				" ScheduledUpdateGroupActions.member."+n+".")
		}
		s.do("BatchPutScheduledUpdateGroupAction"+web+action("1")+action("2")).OK("AlreadyExists", "<ScheduledActionName>2<")
		s.do("DescribeScheduledActions" + web + tomorrow).OK("<ScheduledActionName>1<")
		s.do("BatchDeleteScheduledAction" + web + "ScheduledActionNames.member.1=1 ScheduledActionNames.member.2=2").
			OK("action 2 not found")
		s.do("DeleteScheduledAction"+web+"ScheduledActionName=1").Fails(validation, "not found")
	})
}
