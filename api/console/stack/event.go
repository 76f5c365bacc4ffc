package stack

import (
	"iter"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

// Limits of the search for an operation's first failure.
const (
	maxEventPages = 50 // of each stack; enough for 500 resources and their rollback
	maxNesting    = 10
)

type event struct{ *wire.StackEvent }

func (e event) status() string { return query.Val(e.ResourceStatus) }
func (e event) reason() string { return query.Val(e.ResourceStatusReason) }

// ofStack reports whether e is about the stack itself, and not about one of its resources.
func (e event) ofStack() bool { return query.Val(e.PhysicalResourceId) == *e.StackId }

// isFailure reports whether a resource has failed by itself, and was not just cancelled because another had.
func (e event) isFailure() bool {
	return !e.ofStack() && strings.HasSuffix(e.status(), "_FAILED") && !strings.HasSuffix(e.reason(), " cancelled")
}

func (e event) startsOperation() bool {
	return e.ofStack() &&
		slices.Contains([]string{"CREATE_IN_PROGRESS", "UPDATE_IN_PROGRESS", "DELETE_IN_PROGRESS"}, e.status())
}

func (e event) startsRollback() bool {
	return e.ofStack() && strings.HasSuffix(e.status(), "ROLLBACK_IN_PROGRESS")
}

func describeEvents(r *page.Request, id, token string) (*wire.DescribeStackEventsOutput, error) {
	return r.Call[wire.DescribeStackEventsOutput](
		&wire.DescribeStackEventsInput{StackName: &id, NextToken: service.Optional(token)})
}

// history yields a stack's events, the newest first. It ends at an error, which eventList shows.
func history(r *page.Request, id string) iter.Seq[event] {
	return func(yield func(event) bool) {
		for n, token := 0, ""; n == 0 || token != "" && n < maxEventPages; n++ {
			out, err := describeEvents(r, id, token)
			if err != nil {
				return
			}
			for i := range out.StackEvents {
				if !yield(event{&out.StackEvents[i]}) {
					return
				}
			}
			token = query.Val(out.NextToken)
		}
	}
}

// failures explains why the stack's latest operation has failed, and why its rollback has.
func failures(r *page.Request, s *wire.Stack) (notices []ui.Component) {
	if strings.HasSuffix(*s.StackStatus, "_COMPLETE") && !strings.Contains(*s.StackStatus, "ROLLBACK") &&
		query.Val(s.StackStatusReason) == "" {
		return nil
	}
	var operation []event // the oldest first
	for e := range history(r, *s.StackId) {
		if operation = append(operation, e); e.startsOperation() {
			break
		}
	}
	slices.Reverse(operation)
	attempt, rollback := operation, []event(nil)
	for i, e := range operation {
		if e.startsRollback() { // there are several if a rollback was continued
			attempt, rollback = attempt[:min(len(attempt), i+1)], operation[i:]
		}
	}
	notices = append(notices, explain(r, "First failure", attempt))
	if strings.HasSuffix(*s.StackStatus, "ROLLBACK_FAILED") {
		notices = append(notices, explain(r, "The rollback has failed too", rollback))
	}
	return notices
}

// explain returns a notice about the first failure among events, or nil.
func explain(r *page.Request, title string, events []event) ui.Component {
	first := slices.IndexFunc(events, event.isFailure)
	if first < 0 { // a timeout, an output that cannot be computed, or the user's cancellation
		for _, e := range events[min(len(events), 1):] {
			if e.ofStack() && e.reason() != "" && (e.startsRollback() || strings.HasSuffix(e.status(), "_FAILED")) {
				return ui.Notice{Tone: ui.Warning, Title: "The operation has not completed", Text: e.reason()}
			}
		}
		return nil
	}
	e, n := events[first], ui.Notice{Tone: ui.Bad}
	names := []string{query.Val(e.LogicalResourceId)}
	for range maxNesting {
		inner, ok := nestedCause(r, e, *events[0].Timestamp)
		if !ok {
			break
		}
		e, names = inner, append(names, query.Val(inner.LogicalResourceId))
		n.Actions = []ui.Action{r.Action("Open the nested stack", Link(*e.StackId).URL, "")}
	}
	n.Title, n.Text = title+": "+strings.Join(names, " › ")+" ("+query.Val(e.ResourceType)+")", e.reason()
	return n
}

// nestedCause returns the first failure within the nested stack whose failure is outer. It is found by its time,
// because the nested stack's latest operation may be the parent's rollback.
func nestedCause(r *page.Request, outer event, since time.Time) (first event, found bool) {
	id := query.Val(outer.PhysicalResourceId)
	if query.Val(outer.ResourceType) != stackType || id == "" {
		return event{}, false
	}
	for e := range history(r, id) {
		if e.Timestamp.Before(since) {
			break
		}
		if e.isFailure() && !e.Timestamp.After(*outer.Timestamp) {
			first, found = e, true
		}
	}
	return first, found
}

func eventList(r *page.Request, s *wire.Stack) ui.Component {
	out, err := describeEvents(r, *s.StackId, r.Value("older"))
	t := ui.Table{Label: "Events", Columns: []string{"Time", "Logical ID", "Status", "Reason"},
		Empty: ui.Empty{Text: "No events."}}
	for _, e := range out.StackEvents {
		t.Add("", ui.Text(e.Timestamp.UTC().Format("2006-01-02 15:04:05 UTC")),
			ui.Value{Text: query.Val(e.LogicalResourceId), Note: query.Val(e.ResourceType)}, status(e.ResourceStatus),
			ui.Text(query.Val(e.ResourceStatusReason)))
	}
	section, latest := ui.Box(t.Label, orFailure(t, err)), Link(*s.StackId).URL
	if r.Value("older") != "" {
		section.Actions = append(section.Actions, r.Action("Latest", latest, ""))
	}
	if next := out.NextToken; next != nil {
		section.Actions = append(section.Actions, r.Action("Older", latest+"&"+page.Params("older", *next).Encode(), ""))
	}
	return section
}
