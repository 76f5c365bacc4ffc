package command

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ssm/wire"
)

// sessionTable returns at least n of the sessions in a state from a token on, if there are so many, and the next token.
func sessionTable(r *page.Request, state string, from *string, n int) (ui.Table, *string, error) {
	t := ui.Table{Label: state, Columns: []string{"Session", "Status", "Instance", "User", "Started"},
		Empty: ui.Empty{Text: "None. To start a session, open an instance's Shell tab."}}
	in := &wire.DescribeSessionsInput{State: &state, NextToken: from}
	all, _, err := r.First(n, in, func(out *wire.DescribeSessionsOutput) []wire.Session { return out.Sessions })
	for _, s := range all {
		id := ui.Mono(*s.SessionId)
		id.Note = *s.Details
		t.Add(*s.SessionId, id, status(s.Status), ui.Resource(*s.Target), ui.Mono(*s.Owner), ui.Time(*s.StartDate))
	}
	return t, in.NextToken, err
}

// maxActive bounds the table of active sessions, which has no pages.
const maxActive = 2000

func listSessions(r *page.Request) (*ui.Page, error) {
	active, _, err := sessionTable(r, "Active", nil, maxActive)
	history, next, historyErr := sessionTable(r, "History", pageToken(r), 1)
	active.Bulk = []ui.Action{r.Action("Terminate", sessions.URL+"/terminate", "ssm:TerminateSession").As(ui.Danger)}
	return listPage(sessions, nil, paged(r, active, nil), paged(r, history, next)), cmp.Or(err, historyErr)
}

func terminateForm(r *page.Request) (*ui.Page, error) {
	return confirmSelected(r, ui.Confirmation{Verb: "Terminate", What: "sessions", Parent: sessions,
		Permission: "ssm:TerminateSession", Lead: "This disconnects the users of these sessions, and ends their shells."})
}

func terminate(r *page.Request) (page.Outcome, error) {
	return r.Each(sessions.URL, "Terminated", func(id string) error {
		return r.Exec(&wire.TerminateSessionInput{SessionId: &id})
	})
}
