package entity

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// A Question asks before one call that removes a part of an entity.
type Question struct {
	Title, Intro, Submit string
	Done                 string // the message after the call
	Input                any    // of the call
}

// Confirm registers a page below an entity's that asks a question, and makes its call.
func (k Kind) Confirm(o page.Router, below string, ask func(*page.Request, Ref) Question) {
	o.Form(k.Route(below), func(r *page.Request) (*ui.Page, error) {
		q := ask(r, k.Of(r))
		return ui.Confirmation{Verb: q.Submit, Title: q.Title, Parent: k.Of(r).Link(), Effect: q.Intro,
			Permission: actionOf(q.Input)}.Page(), nil
	}, func(r *page.Request) (page.Outcome, error) {
		e := k.Of(r)
		q := ask(r, e)
		return page.Done(e.URL(""), "%s", q.Done), r.Exec(q.Input)
	})
}
