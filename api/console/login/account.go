package login

import (
	"fmt"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/module/console"
)

// method names how a session was started.
func method(s *console.Session) string {
	switch {
	case s.Person.Subject != "":
		return "Single sign-on"
	case s.AccessKeyID != "":
		return "Access key"
	case s.Password != "":
		return "Password"
	}
	return "Link"
}

func (s *Server) accountPage(r *page.Request) (*ui.Page, error) {
	stored, err := s.Sessions.Stored(r.Request)
	if err != nil {
		return nil, err
	}
	viewer := r.Session.Viewer
	arn, _ := r.Session.Identity.Principal.Identity(viewer.Account)
	var who, session, api ui.Details
	who.Add("User", ui.Text(viewer.User))
	who.Add("ARN", ui.Mono(arn))
	who.Add("Account", ui.Text(viewer.AccountName))
	who.Add("Account ID", ui.Mono(viewer.Account))
	who.Add("Operator", ui.YesNo(viewer.Operator))
	session.Add("Logged in with", ui.Text(strings.TrimSpace(method(&stored)+" "+stored.AccessKeyID)))
	session.Add("MFA", ui.YesNo(!stored.MFA.IsZero()))
	session.Add("Started", ui.Time(stored.Created))
	session.Add("Expires", ui.Time(stored.Expires))
	session.Add("Login page of this account", ui.Mono(s.URL+page.URL("/login", "account", viewer.AccountName)))
	api.Add("Endpoint", ui.Mono(r.Site.Endpoint))
	api.Add("Region", ui.Mono(r.Site.Region))

	p := &ui.Page{Title: "Your login", Body: []ui.Component{
		ui.Columns{ui.Box("Identity", who), ui.Box("Session", session)},
		ui.Box("AWS CLI and SDKs", api,
			ui.Paragraph("They need an access key, which you or an administrator can create under Users. If the "+
				"endpoint's certificate is from the cloud's own CA, ask the operator for ca-bundle.pem and set ca_bundle too."),
			ui.Code{Label: "Set up a profile", Text: fmt.Sprintf(profileCommands, r.Site.Region, r.Site.Endpoint)}),
	}}
	if stored.RuleID != "" {
		p.Actions = s.ssoButton("Switch role", "")
	} else if stored.UserID != "" {
		p.Actions = []ui.Action{r.Action("Change password", "/account/password", "")}
	}
	return p, nil
}

const profileCommands = `aws configure set region %s --profile eucad
aws configure set endpoint_url %s --profile eucad
aws configure --profile eucad
aws ec2 describe-instances --profile eucad`
