package login

import (
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

const choicePath = "/login/sso/role"

// A choice is a session that a person may start.
type choice struct {
	label   string
	session console.Session
}

// choicesOf returns the different sessions that rules grant now. The operator's comes last, so it is not the default.
func (s *Server) choicesOf(ctx context.Context, p console.Person, rules []console.Rule) ([]choice, error) {
	var roles, operator []choice
	for _, rule := range rules {
		who := rule.Session(p)
		switch session, err := s.Sessions.Provisional(ctx, who); {
		case errors.Is(err, page.ErrNoSession):
		case err != nil:
			return nil, err
		case rule.Operator:
			operator = []choice{{"Operator of this cloud", who}}
		case !slices.ContainsFunc(roles, func(c choice) bool { return c.session.UserID == rule.RoleID }):
			roles = append(roles, choice{session.Viewer.AccountName + " / " + rule.RoleName, who})
		}
	}
	ui.SortFunc(roles, func(a, b choice) int { return strings.Compare(a.label, b.label) })
	return append(roles, operator...), nil
}

func (s *Server) choicePage(r *page.Request) (*ui.Page, error) {
	attempt, ok := s.attemptOf(r)
	choices := s.verified.choices(attempt.State)
	if !ok || choices == nil {
		return s.ssoFailure(attempt.Next, staleAttempt), nil
	}
	first := choices[0].session
	field := ui.Field{Name: "rule", Label: "Account and role", Type: ui.Radios, Required: true, Value: first.RuleID}
	for _, c := range choices {
		field.Options = append(field.Options, ui.Option{Value: c.session.RuleID, Label: c.label})
	}
	return &ui.Page{Title: "Choose a role", Intro: "You are " + first.Person.Name + ".",
		Form: &ui.Form{Submit: "Log in", Fields: []ui.Field{field}}}, nil
}

func (s *Server) submitChoice(r *page.Request) (page.Outcome, error) {
	outcome, err := s.choose(r, r.PostFormValue("rule"))
	if cloud.FaultCode(err) != "" {
		return page.Outcome{Page: s.ssoFailure("", ui.Failed(err).Text)}, nil
	}
	return outcome, err
}

// choose ends the browser's verified login with the session that a rule grants.
func (s *Server) choose(r *page.Request, ruleID string) (page.Outcome, error) {
	attempt, ok := s.attemptOf(r)
	who, offered := s.verified.take(attempt.State, ruleID)
	if !ok || !offered {
		return page.Outcome{}, cloud.Faultf("AuthFailure", staleAttempt)
	}
	outcome, err := s.finish(r, who)
	outcome.URL = page.LocalURL(attempt.Next)
	return outcome, err
}
