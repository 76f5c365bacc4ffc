package entity

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// A Step is one call of a change that takes several, because IAM has no transactions.
type Step struct {
	Text   string // an imperative, such as "Delete the password"
	Action string
	Input  any        // of Action
	On     *Entity    // what the action is authorized on
	Keys   authz.Keys // condition keys other than those of On
}

// Plan returns a step that calls the action whose input is in, and is authorized on the entity.
func (e *Entity) Plan(text string, in any) Step {
	s := Step{Text: text, Action: actionOf(in), Input: in, On: e}
	if arn := reflect.ValueOf(in).Elem().FieldByName("PolicyArn"); arn.IsValid() {
		s.Keys.Add("iam:PolicyARN", arn.Elem().String())
	}
	return s
}

// Check returns the denial of the first step that the user's policies do not allow. It lets a change
// be refused before any part of it is made.
func Check(r *page.Request, steps []Step) error {
	caller := authz.NewHTTPCaller(r.Session.Identity, "iam", r.Site.Region, r.Request, time.Now())
	for _, s := range steps {
		p := authz.Permission{Action: s.Action, Resource: s.On.ARN, Keys: slices.Clip(s.Keys)}
		p.Keys.AddIfSet("iam:PermissionsBoundary", s.On.Boundary)
		for _, t := range s.On.Tags {
			p.Keys.Add("aws:ResourceTag/"+query.Val(t.Key), query.Val(t.Value))
			p.Keys.Add("iam:ResourceTag/"+query.Val(t.Key), query.Val(t.Value))
		}
		if d := caller.Decide(&p); !d.Allowed {
			return caller.Refuse(&p, d)
		}
	}
	return nil
}

// Run checks the steps, takes them in order, and returns done. If a step other than the first fails,
// the outcome leads to the URL partial and says which steps were taken.
func Run(r *page.Request, steps []Step, done page.Outcome, partial string) (page.Outcome, error) {
	if err := Check(r, steps); err != nil {
		return page.Outcome{}, err
	}
	for i, s := range steps {
		if err := r.Exec(s.Input); err != nil && i == 0 {
			return page.Outcome{}, err
		} else if err != nil {
			outcome := page.Partly(partial, fmt.Sprintf("Only %d of %d steps succeeded.", i, len(steps)), err)
			outcome.Message.Items = progress(steps, i)
			return outcome, nil
		}
	}
	return done, nil
}

func progress(steps []Step, failed int) (items []ui.Value) {
	for i, s := range steps {
		state := "done"
		if i == failed {
			state = "failed"
		} else if i > failed {
			state = "not done"
		}
		items = append(items, ui.Text(s.Text+": "+state))
	}
	return items
}

// Planned returns a warning that lists what the steps will do.
func Planned(steps []Step) ui.Notice {
	n := ui.Notice{Tone: ui.Bad, Title: "This will:"}
	for _, s := range steps {
		n.Items = append(n.Items, ui.Text(s.Text))
	}
	return n
}

// New returns an entity that does not exist yet, for the steps that create it.
func (k Kind) New(r *page.Request, name string) *Entity {
	return &Entity{Ref: k.Named(name), ARN: ARN(r, k.Noun(), name)}
}

// ARN returns the ARN of a resource in the user's account that has the default path.
func ARN(r *page.Request, resourceType, name string) string {
	return "arn:aws:iam::" + r.Session.Viewer.Account + ":" + resourceType + "/" + name
}

// NameOf returns the name in an ARN.
func NameOf(arn string) string { return arn[strings.LastIndexByte(arn, '/')+1:] }
