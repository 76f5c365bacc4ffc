package integration

import (
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/console/sso/ssotest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/base/clock"
)

// credentials returns a client with what a browser is given to paste into a shell.
func (s *ssoSite) credentials(b *consoletest.Browser) *servicetest.Client {
	p := b.Get("/account").Press("Get credentials").Has("shown only once")
	variables := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^export AWS_(\w+)=(\S+)`).FindAllStringSubmatch(p.Text("pre"), -1) {
		variables[m[1]] = m[2]
	}
	c := &servicetest.Client{Site: s.Site.Site, KeyID: variables["ACCESS_KEY_ID"], Secret: variables["SECRET_ACCESS_KEY"],
		Token: variables["SESSION_TOKEN"]}
	p.Has("aws_access_key_id = "+c.KeyID, "aws_secret_access_key = "+c.Secret, "aws_session_token = "+c.Token,
		"region = "+variables["REGION"], "endpoint_url = "+strings.Trim(variables["ENDPOINT_URL"], "'"),
		"expires at "+variables["CREDENTIAL_EXPIRATION"])
	return c
}

func TestSSOCredentials(t *testing.T) {
	t.Parallel()
	s := newSSOSite(t)
	b := s.signOn(physicist)
	c := s.credentials(b)
	c.Query("sts:GetCallerIdentity").OK("assumed-role/readers/ann@example.com")
	c.Query("ec2:DescribeRegions").OK()
	c.Query("iam:ListUsers").OK()
	c.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").Fails("UnauthorizedOperation")
	b.Get("/account/credentials").Is(http.StatusNotFound).Lacks(c.KeyID)

	contains(t, trail(s.Site, "GetRoleCredentials"), `"accessKeyId":"`+c.KeyID, `"Subject":"u1"`, s.rule)
	call := trail(s.Site, "DescribeRegions")
	contains(t, call, c.KeyID, `"sourceIdentity":"ann@example.com"`)
	if all := trail(s.Site, ""); strings.Contains(call, "FromConsole") || strings.Contains(all, c.Secret) {
		t.Errorf("the audit trail has the secret, or takes the CLI for the console: %s", all)
	}

	s.Must(s.Stop())
	s.Must(s.Start(t.Context()))
	c.Query("ec2:DescribeRegions").OK()

	// A session whose role has revoked it cannot get around that with new credentials.
	s.Root.Query("iam:PutRolePolicy", "RoleName", "readers", "PolicyName", "Revoke", "PolicyDocument",
		servicetest.Policy(`"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"DateLessThanEquals":
			{"aws:TokenIssueTime": "`+time.Now().UTC().Format(time.RFC3339)+`"}}`)).OK()
	s.credentials(b).Query("ec2:DescribeRegions").Fails("UnauthorizedOperation")

	s.AllowSSO("groups", "admins", "")
	operator := s.credentials(s.signOn(claims{"groups": "admins"}, "cannot call IAM"))
	operator.Query("ec2:DescribeVpcs").OK()
	if operator.Query("iam:CreateUser", "UserName", "eve").Status != http.StatusForbidden {
		t.Error("an operator's temporary credentials may call IAM")
	}

	for _, other := range []*consoletest.Browser{s.Login(s.ReadOnlyUser()), s.Operator()} {
		other.Get("/account").Lacks("Get credentials")
		other.Post("/account/credentials", nil).Has("only for logins by single sign-on").Lacks("AWS_SESSION_TOKEN")
	}
}

func TestSSOCredentialsEnd(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	s := newSSOSite(t, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())).UTC() })
	})
	next := s.Root.Query("iam:CreateRole", "RoleName", "next", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:*", "Principal": {"AWS": "`+s.Root.Account+`"}`)).OK().Field("Arn")
	s.Root.Query("iam:PutRolePolicy", "RoleName", "readers", "PolicyName", "Assume", "PolicyDocument",
		servicetest.Policy(`"Effect": "Allow", "Action": "sts:*", "Resource": "*"`)).OK()
	var b *consoletest.Browser
	ends := func(why string, cause func()) {
		t.Helper()
		b = s.signOn(physicist)
		ahead.Add(int64(time.Minute)) // they must not get a full hour of their own
		c := s.credentials(b)
		c.Query("sts:GetCallerIdentity").OK()
		chained := c.Session(c.Query("sts:AssumeRole", "RoleArn", next, "RoleSessionName", "ann"))
		chained.Query("sts:GetCallerIdentity").OK()
		if cause(); c.Query("sts:GetCallerIdentity").Status != http.StatusForbidden {
			t.Errorf("credentials have outlasted %s", why)
		}
		if chained.Query("sts:GetCallerIdentity").Status != http.StatusForbidden {
			t.Errorf("an assumed role has outlasted %s", why)
		}
	}
	ends("a logout", func() { b.Post("/logout", nil) })
	ends("their issuer", func() { s.use(ssotest.New(t)) })
	ends("a revocation", func() { s.Admin(http.MethodPost, "/accounts/first/revoke-sessions") })
	ends("a suspension", func() { s.Admin(http.MethodPost, "/accounts/first/suspend") })
	s.Admin(http.MethodPost, "/accounts/first/resume")
	ends("their rule", func() { s.Admin(http.MethodDelete, "/sso/rules/"+s.rule) })
	s.AllowSSO("groups", "physics", "readers")
	ends("their role's maximum", func() { ahead.Add(int64(59 * time.Minute)) })
}
