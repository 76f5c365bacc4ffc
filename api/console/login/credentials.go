package login

import (
	"crypto/rand"
	"net/http"
	"os"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/console"
)

const (
	credentialsPath = "/account/credentials"
	bundlePath      = "/account/ca-bundle.pem"

	bundleName     = "eucad-ca-bundle.pem"
	bundleOnClient = "~/.aws/" + bundleName // both the shell and the AWS CLI expand the tilde
)

// terms says what a session's temporary credentials allow.
func terms(s *console.Session) string {
	text := "They have the permissions of this session, and end when it expires, or when you log out or switch roles."
	if s.Operator {
		text += " They are those of this account's root user, so they cannot call IAM, and give no operator's rights."
	}
	return text
}

// issueCredentials shows temporary credentials once. Other logins get none, because whether their user may have an
// access key is for the account's administrator to decide.
func (s *Server) issueCredentials(r *page.Request) (page.Outcome, error) {
	stored, err := s.Sessions.Stored(r.Request)
	if err != nil {
		return page.Outcome{}, err
	}
	if stored.RuleID == "" {
		return page.Outcome{}, cloud.Faultf(cloud.Unauthorized,
			"Temporary credentials are only for logins by single sign-on. Use an access key.")
	}
	c, principal, err := s.Sessions.Credentials(r.Session)
	if err != nil {
		return page.Outcome{}, err
	}
	s.recordCredentials(r, &stored, c)
	arn, _ := principal.Identity(stored.AccountID)
	var about ui.Details
	about.Add("Identity", ui.Mono(arn))
	about.Add("Expires", ui.Time(c.Expires))
	return page.Outcome{Page: &ui.Page{Title: "Temporary credentials", Parent: ui.Link("Your login", "/account"),
		Intro: "They are shown only once. " + terms(&stored),
		Body: []ui.Component{about, s.bundleNotice(),
			ui.Box("Use them in a shell", ui.Code{Label: "Paste into the shell", Text: s.exports(r.Site, c)}),
			ui.Box("Or use them as a profile", ui.Code{Label: "Put into ~/.aws/config", Text: s.profile(r.Site, c)}),
			ui.Box("Check them", ui.Paragraph("Use version 2.13 or later of the AWS CLI, because older ones ignore the "+
				"endpoint and call Amazon. For the profile, add --profile eucad."),
				ui.Code{Label: "Show who you are", Text: "aws sts get-caller-identity"})}}}, nil
}

func (s *Server) exports(site cloud.Site, c cloud.Credentials) string {
	lines := []string{"export AWS_ACCESS_KEY_ID=" + c.KeyID, "export AWS_SECRET_ACCESS_KEY=" + c.Secret,
		"export AWS_SESSION_TOKEN=" + c.Token, "export AWS_CREDENTIAL_EXPIRATION=" + c.Expires.UTC().Format(time.RFC3339),
		"export AWS_REGION=" + site.Region + " AWS_DEFAULT_REGION=" + site.Region,
		"export AWS_ENDPOINT_URL=" + shellescape.Quote(site.Endpoint)}
	if s.CABundle != "" {
		lines = append(lines, "export AWS_CA_BUNDLE="+bundleOnClient)
	}
	return strings.Join(lines, "\n") + "\n"
}

func (s *Server) profile(site cloud.Site, c cloud.Credentials) string {
	lines := []string{"[profile eucad]", "# expires at " + c.Expires.UTC().Format(time.RFC3339),
		"aws_access_key_id = " + c.KeyID, "aws_secret_access_key = " + c.Secret, "aws_session_token = " + c.Token,
		"region = " + site.Region, "endpoint_url = " + site.Endpoint}
	if s.CABundle != "" {
		lines = append(lines, "ca_bundle = "+bundleOnClient)
	}
	return strings.Join(lines, "\n") + "\n"
}

// recordCredentials links the new key's calls to the person. The action has the name of IAM Identity Center's.
func (s *Server) recordCredentials(r *page.Request, who *console.Session, c cloud.Credentials) {
	e := audit.New(cloud.Call{Service: "signin", Action: "GetRoleCredentials", RequestID: rand.Text(),
		Source: address(r).String(), AccountID: who.AccountID, AccessKey: r.Session.Credentials.KeyID,
		Principal: r.Session.Identity.Principal}, s.DB.Now())
	e.Agent, e.Who.User, e.Who.Provider = cloud.Clip(r.UserAgent()), who.Person.Name, who.Person.Issuer
	e.Response = map[string]any{"credentials": map[string]any{"accessKeyId": c.KeyID, "expiration": c.Expires}}
	e.Additional = map[string]string{"Subject": who.Person.Subject, "Rule": who.RuleID}
	s.Trail.Add(e)
}

// bundleNotice offers the CA bundle, if clients need it.
func (s *Server) bundleNotice() ui.Component {
	if s.CABundle == "" {
		return nil
	}
	return ui.Notice{Tone: ui.Busy, Title: "The endpoint's certificate is from the cloud's own CA",
		Text:    "Save the CA bundle as " + bundleOnClient + ". Do not add it to your system's trust store.",
		Actions: []ui.Action{{Label: "Download CA bundle", URL: bundlePath}}}
}

func (s *Server) serveBundle(w http.ResponseWriter, _ *page.Request) error {
	if s.CABundle == "" {
		return page.ErrNotFound
	}
	bundle, err := os.ReadFile(s.CABundle)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-pem-file")
	w.Header().Set("Content-Disposition", "attachment; filename="+bundleName)
	w.Write(bundle)
	return nil
}
