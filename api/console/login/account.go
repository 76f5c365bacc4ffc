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
	var who, session ui.Details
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

	p := &ui.Page{Title: "Your login", Body: []ui.Component{
		ui.Columns{ui.Box("Identity", who), ui.Box("Session", session)}, s.clientSection(r, &stored)}}
	if stored.RuleID != "" {
		p.Actions = s.ssoButton("Switch role", "")
	} else if stored.UserID != "" {
		p.Actions = []ui.Action{r.Action("Change password", "/account/password", "")}
	}
	return p, nil
}

// clientSection says how to get credentials for AWS's tools.
func (s *Server) clientSection(r *page.Request, stored *console.Session) ui.Section {
	var api ui.Details
	api.Add("Endpoint", ui.Mono(r.Site.Endpoint))
	api.Add("Region", ui.Mono(r.Site.Region))
	section := ui.Box("AWS CLI and SDKs", api)
	if stored.RuleID != "" {
		section.Actions = []ui.Action{r.Action("Get credentials", credentialsPath, "").Immediate()}
		section.Body = append(section.Body, ui.Paragraph("You can get temporary credentials for them. "+terms(stored)))
		return section
	}
	commands := fmt.Sprintf(profileCommands, r.Site.Region, r.Site.Endpoint)
	if s.CABundle != "" {
		commands = "aws configure set ca_bundle " + bundleOnClient + " --profile eucad\n" + commands
	}
	section.Body = append(section.Body,
		ui.Paragraph("They need an access key, which you or an administrator can create under Users."),
		s.bundleNotice(), ui.Code{Label: "Set up a profile", Text: commands})
	return section
}

const profileCommands = `aws configure set region %s --profile eucad
aws configure set endpoint_url %s --profile eucad
aws configure --profile eucad
aws ec2 describe-instances --profile eucad`
