package sla

import (
	"fmt"
	"testing"
	"time"

	"eucad/store/cloud/usage"
)

// A history feeds a ledger, and stores its sheets at each step as a roll-up does.
type history struct {
	t      *testing.T
	ledger usage.Ledger
	sheets map[usage.Day]*usage.Sheet
}

func (h *history) after(d time.Duration, events ...usage.Event) {
	now := h.ledger.Now.At + d.Milliseconds()
	h.ledger.Pass(usage.Moment{At: now, Wall: now})
	for _, e := range events {
		e.Account = "a"
		h.ledger.Note(e)
	}
	for day, more := range h.ledger.Close() {
		if h.sheets[day] == nil {
			h.sheets[day] = &usage.Sheet{}
		}
		h.sheets[day].Add(more)
	}
	packed, err := usage.Pack(&h.ledger)
	h.ledger = usage.Ledger{}
	if err != nil || usage.Unpack(packed, &h.ledger) != nil {
		h.t.Fatal("the ledger cannot be stored: ", err)
	}
}

func (h *history) report(targets Target, by string) []*Result {
	r, err := NewReport(&Targets{Target: targets}, nil, by)
	if err != nil {
		h.t.Fatal(err)
	}
	for day, sheet := range h.sheets {
		for hour, s := range sheet.Service {
			r.Add(day.Account, day.Hour(hour), s)
		}
	}
	r.Finish()
	return r.Results
}

func (h *history) expect(targets Target, by, want string) {
	h.t.Helper()
	got := ""
	for _, x := range h.report(targets, by) {
		got += fmt.Sprintf("\n%s%s %g/%g breached=%v", x.Period, x.Objective, x.Missed, x.Total, x.Breached)
		for _, in := range x.Incidents {
			got += fmt.Sprintf("\n  %s+%s %s %g: %s", in.From.Format("15:04"), in.To.Sub(in.From), in.Resource, in.Missed,
				in.Cause)
		}
	}
	if got != want {
		h.t.Errorf("got:%s\nwant:%s", got, want)
	}
}

func newHistory(t *testing.T) *history {
	t.Parallel()
	return &history{t: t, sheets: map[usage.Day]*usage.Sheet{}}
}

func instance(id, state string, h usage.Health) usage.Event {
	return usage.Event{ID: id, N: 1, Kind: usage.Kind{What: usage.Instance, State: state}, Health: h}
}

func TestOutageSpansRestartAndMidnight(t *testing.T) {
	h := newHistory(t)
	h.after(0, instance("i-1", "running", usage.Health{}))
	h.after(23*time.Hour+58*time.Minute, instance("i-1", "stopping", usage.Health{Missing: 1, Cause: "drained"}))
	h.after(time.Minute, instance("i-1", "stopped", usage.Health{Missing: 1, Cause: "drained"}))
	h.after(time.Minute, instance("i-1", "pending", usage.Health{Cause: "slow"}))
	h.after(time.Minute, instance("i-1", "running", usage.Health{}))
	h.after(25*time.Hour+59*time.Minute, instance("i-1", "stopped", usage.Health{}))
	h.after(time.Hour)
	const outage = "\n  23:58+3m0s i-1 180: drained"
	h.expect(Target{Availability: new(99.9)}, "", "\navailability 180/180000 breached=false"+outage) // exactly met
	h.expect(Target{Availability: new(99.901)}, "", "\navailability 180/180000 breached=true"+outage)
	h.expect(Target{Availability: new(99.9)}, "day", `
1970-01-01availability 120/86400 breached=true
  23:58+2m0s i-1 120: drained
1970-01-02availability 60/86400 breached=false
  00:00+1m0s i-1 60: drained
1970-01-03availability 0/7200 breached=false`)
}

func TestStartsAreJudgedByTheCurrentLimit(t *testing.T) {
	h := newHistory(t)
	for _, id := range []string{"i-1", "i-2", "i-3", "i-4"} {
		h.after(0, instance(id, "pending", usage.Health{Node: "n"}))
	}
	h.after(time.Second, instance("i-1", "shutting-down", usage.Health{Failed: true, Cause: "no disk"}))
	h.after(59*time.Second, instance("i-2", "running", usage.Health{}), instance("i-2", "stopped", usage.Health{}),
		instance("i-3", "pending", usage.Health{Cause: "victims"}), instance("i-3", "pending", usage.Health{Cause: "image"}))
	h.after(time.Millisecond, instance("i-3", "running", usage.Health{}), instance("i-3", "stopped", usage.Health{}),
		instance("i-4", "shutting-down", usage.Health{}))
	h.expect(Target{StartSeconds: new(int64(60))}, "", `
starts 3/4 breached=true
  00:00+1s i-1 1: no disk
  00:00+1m0.001s i-3 1: victims; image
  00:00+1m0.001s i-4 1: cancelled while pending: node n was starting it
admission 0/4 breached=false`)
	h.expect(Target{StartSeconds: new(int64(61)), Starts: new(50.0)}, "", `
starts 1/3 breached=false
  00:00+1s i-1 1: no disk
admission 0/4 breached=false`)
}

func TestMissingSlots(t *testing.T) {
	h := newHistory(t)
	slots := func(n, missing int64) usage.Event {
		e := usage.Reserved{Market: usage.CapacityReservation, Slots: n, Missing: missing, Cause: "lost"}.Event()
		e.ID = "cr-1"
		return e
	}
	h.after(0, slots(4, 0))
	h.after(50*time.Minute, slots(4, 2))
	h.after(20*time.Minute, slots(4, 0))
	h.after(50*time.Minute, slots(0, 0))
	h.after(time.Hour)
	h.expect(Target{}, "", "\nreservations 2400/28800 breached=true\n  00:50+20m0s cr-1 2400: lost")
}

func TestLargeOutageIsCountedButNotAllListed(t *testing.T) {
	h := newHistory(t)
	var down []usage.Event
	for n := range 1000 {
		down = append(down, instance(fmt.Sprint("i-", n), "running", usage.Health{Missing: 1, Cause: "lost"}))
	}
	h.after(0, down...)
	h.after(time.Minute)
	h.after(time.Minute)
	x := h.report(Target{}, "")[0]
	if x.Missed != 120_000 || len(x.Incidents) != 50 || x.Incidents[0].Missed != 120 || x.Unlisted != 950*120 {
		t.Errorf("%v s missed, %d incidents, %v s unlisted", x.Missed, len(x.Incidents), x.Unlisted)
	}
}
