package cloudwatch

import (
	"fmt"
	"slices"
	"time"
)

// A Composite is the condition of a composite alarm.
type Composite struct {
	Rule     string
	Children []string `json:",omitempty"` // those of the parsed Rule

	Suppressor      string        `json:",omitempty"` // a name or an ARN
	Wait, Extension time.Duration `json:",omitempty"`
}

// A Suppression holds back a composite alarm's actions.
type Suppression struct {
	By    string    `json:",omitempty"`
	Until time.Time `json:",omitzero"`
	From  State     `json:",omitempty"` // the previous state, if the actions of a transition have yet to run
}

// The values of Suppression.By.
const (
	byAlarm     = "Alarm"
	byWait      = "WaitPeriod"
	byExtension = "ExtensionPeriod"
)

// Suppress returns the suppression that follows s. transition says that the composite alarm has just changed state.
func (c *Composite) Suppress(s Suppression, suppressor State, transition bool, now time.Time) Suppression {
	switch {
	case suppressor == InAlarm:
		return Suppression{By: byAlarm, From: s.From}
	case s.By == byAlarm:
		s.By, s.Until = byExtension, now.Add(c.Extension)
	case transition && (s.By != byExtension || !now.Before(s.Until)):
		s.By, s.Until = byWait, now.Add(c.Wait)
	}
	if c.Suppressor == "" || !now.Before(s.Until) {
		return Suppression{From: s.From}
	}
	return s
}

// Reason explains the suppression, or is "" if there is none.
func (s Suppression) Reason() string {
	switch s.By {
	case "":
		return ""
	case byAlarm:
		return "Actions suppressed because the suppressor alarm is in ALARM"
	}
	return "Actions suppressed by " + s.By + " until " + Timestamp(s.Until)
}

// Transitions returns a number that grows whenever one of the alarms changes state.
func Transitions(alarms []*Alarm) (sum int64) {
	for _, a := range alarms {
		sum += a.Transitions
	}
	return sum
}

// Evaluate returns the status that a composite alarm should have, given the alarms of r.Children.
func (r *Rule) Evaluate(a *Alarm, children []*Alarm) Status {
	states := make([]State, len(children))
	for i, child := range children {
		states[i] = child.Status.State
	}
	next := Status{State: OK}
	if r.Holds(states) {
		next.State = InAlarm
	}
	if next.State == a.Status.State || a.HeldAt != nil && *a.HeldAt == Transitions(children) {
		return a.Status
	}
	next.Reason = fmt.Sprintf("%s was configured and its alarm rule evaluates to %s", a.ARN, next.State)
	newest := slices.SortedStableFunc(slices.Values(children), func(a, b *Alarm) int {
		return b.Status.Since.Compare(a.Status.Since)
	})
	if len(newest) > 0 && a.Transitions > 0 && !newest[0].Status.Since.Before(a.Configured) {
		cause := newest[0]
		newest, next.Reason = newest[:1], fmt.Sprintf("%s transitioned to %s at %s", cause.ARN, cause.Status.State,
			cause.Status.Since.Format("Monday 02 January, 2006 15:04:05 MST"))
	}
	triggering := []Object{}
	for _, child := range newest[:min(len(newest), alarmsInData)] {
		triggering = append(triggering, Object{"arn": child.ARN,
			"state": Object{"value": child.Status.State, "timestamp": Timestamp(child.Status.Since)}})
	}
	next.Data = Object{"triggeringAlarms": triggering}.JSON()
	return next
}
