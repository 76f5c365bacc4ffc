package browser

import (
	"net/http"
	"testing"
)

func TestSingleSignOn(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	provider := startGlewlwyd(s)
	provider.addUser("ann", "physics", "admins")
	s.AddSSORole("researchers", "ReadOnlyAccess")

	s.Open("http://" + s.Link("").Host + "/vpcs")
	s.Inspect("sso-login")
	s.Follow("Use single sign-on")
	provider.login("ann")
	provider.confirm()
	s.Has("no rule gives you access")
	s.Expect("status 403")
	s.Inspect("sso-refused")

	s.AllowSSO("groups", "physics", "researchers")
	s.Follow("Try again")
	provider.confirm()
	s.Has("researchers/ann-", "vpc-")

	rule := s.AllowSSO("groups", "admins", "")
	s.Open("/account")
	s.Follow("Get credentials")
	s.Inspect("sso-credentials")
	s.Open("/account")
	s.Follow("Switch role")
	provider.confirm()
	s.Inspect("sso-choice")
	s.Toggle("Operator of this cloud")
	s.Follow("Log in")
	s.Open("/operator/audit?action=ConsoleLogin")
	s.Has("root/ann-", "assumed-role/researchers/ann-")

	s.Admin(http.MethodDelete, "/sso/rules/"+rule)
	s.Open("/account")
	s.Has("Use single sign-on")
}
