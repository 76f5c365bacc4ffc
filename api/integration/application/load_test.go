package application

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/logs/wire"
	"eucad/api/service/loadtest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

func TestLoadOfFanOut(t *testing.T) {
	loadtest.LimitHeap(t, 50)
	synctest.Test(t, func(t *testing.T) {
		s := newMessagingSite(t)
		p, body := s.topic("wide"), strings.Repeat("x", 250_000)
		var queues []queue
		for n := range 20 {
			queues = append(queues, p.rawInbox(fmt.Sprint("q", n)))
		}
		loadtest.AtOnce(6, func() { p.publish(body).OK() })
		sleep(1)
		for _, q := range queues {
			q.wantCounts(6, 0, 0)
		}
		queues[0].want(body, "MaxNumberOfMessages", 1)
	})
}

func TestLoadOfCostlySearch(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		const lines = 400
		for _, stream := range []string{"a", "b", "c"} { // they overlap in time
			var events []object
			for n := range lines {
				events = append(events, event(time.Duration(lines-n)*time.Millisecond, "x"+strings.Repeat("0", 500)))
			}
			s.app("CreateLogStream", "logStreamName", stream).OK()
			s.app("PutLogEvents", "logStreamName", stream, "logEvents", events).OK()
		}
		for _, forward := range []bool{true, false} {
			var ids []string
			var token *string
			pages := 0
			for ; pages == 0 || token != nil; pages++ {
				var out wire.FilterLogEventsOutput
				s.app("FilterLogEvents", "filterPattern", "%x|y{1000}%", "startFromHead", forward, "nextToken", token).Decode(&out)
				for _, e := range out.Events {
					ids = append(ids, *e.EventId)
				}
				token = out.NextToken
			}
			if !forward {
				slices.Reverse(ids)
			}
			if pages < 2 || pages > 10 || len(ids) != 3*lines || !slices.IsSorted(ids) || len(slices.Compact(ids)) != len(ids) {
				t.Errorf("forward %t: %d events on %d pages, want each once and in order, on a few", forward, len(ids), pages)
			}
		}
	})
}

func TestLoadOfOneEvent(t *testing.T) {
	inSite(t, func(me, _ user) {
		limit := func(n int64) {
			me.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{"comparisons-per-event": n} })
		}
		q := me.queue("q")
		me.rule("all", fromApp, target(q))
		me.rule("costly", loadtest.Wildcards(), target(q))
		limit(500_000)
		me.put(loadtest.Array(10_000)).Fails(eventsInvalid, "comparisons-per-event")
		me.expect(q)
		limit(2_000_000)
		me.put(loadtest.Array(10_000)).OK()
		me.expect(q, "value-9999")
	})
}

func TestLoadOfGrowingGroup(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		s.do(strings.Replace(sizedGroup("web", 100, ""), "VPCZoneIdentifier=", "AvailabilityZones.member.1=test-1a", 1)).OK()
		wait(time.Minute)
		s.expect(byState, "100 InService")
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			commits, err := rx.Column(ctx, `SELECT lines FROM change`)
			largest := 0
			for _, lines := range commits {
				largest = max(largest, strings.Count(lines, "\t"+string(asg.KindMember)+"\t"))
			}
			if largest == 0 || largest > 32 {
				t.Errorf("one commit has written %d members", largest)
			}
			return err
		}))
	})
}

func TestLoadOfFullQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMessagingSite(t, func(o *sim.Options) { o.Config.TrafficLimit = 4 << 20 })
		other := user{s.Other, t}
		notices := other.queue("notices")
		other.rule("launches", `{"detail": {"state": ["running"]}}`, target(other.topic(notices)))
		mine, theirs := s.queue("q"), s.queueOf(s.Other, "q")
		fill := func(code, message string) {
			body := strings.Repeat("x", 100_000)
			for n := 0; n < 100 && mine.send(body).Code() == ""; n++ {
				sleep(1)
			}
			mine.send(body).Fails(code, message)
		}
		troubles := func(want string) {
			if got := fmt.Sprint(s.FrontEnd().DB().Troubles().All()); !strings.Contains(got, want) {
				t.Errorf("eucad doctor shows %s, want %q", got, want)
			}
		}
		s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{} })
		fill("OverLimit", "its share")
		theirs.send("hello").OK()
		troubles("the account " + s.Root.Account)

		s.limit("queue-bytes", 1<<30)
		fill("OverLimit", "its share") // a lower quota does not lift it
		s.limit("database-share", 100)
		fill("Unavailable", "is full")
		troubles("the most data are " + s.Root.Account)
		other.Query("ec2:RunInstances", other.equip(1)...).OK()
		sleep(60)
		other.expect(notices, "running")
	})
}

func TestLoadOfDeadLetterCycle(t *testing.T) {
	play(t, func(s *messagingSite) {
		a, b := s.queue("a", "VisibilityTimeout", "0"), s.queue("b", "VisibilityTimeout", "0")
		a.set("RedrivePolicy", redrive(b, 1)).OK()
		b.set("RedrivePolicy", redrive(a, 1)).OK()
		a.send("hello").OK()
		for _, q := range []queue{a, b, a} { // it moves once for each delivery
			q.want("hello")
			q.want("")
		}
	})
}
