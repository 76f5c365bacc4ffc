package consoletest

import (
	"bytes"
	"encoding/json"
	"net/http"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/service/servicetest"
)

// SetSSO sets the identity provider, as eucad sso set --keep-rules does.
func (s *Site) SetSSO(issuer, clientID string, files admin.SSOFiles) {
	s.t.Helper()
	body, err := json.Marshal(files)
	s.Must(err)
	s.sendAdmin(http.MethodPut, page.URL("/sso", "issuer", issuer, "client-id", clientID, "keep-rules", "true"),
		bytes.NewReader(body))
}

// AllowSSO adds a rule for a role in the account of Root, or for operators if role is "". It returns the rule's ID.
func (s *Site) AllowSSO(claim, value, role string) string {
	s.t.Helper()
	target := "&operator=true"
	if role != "" {
		target = "&account=" + s.Root.Account + "&role=" + role
	}
	var rule admin.SSORule
	s.Must(json.Unmarshal(s.Admin(http.MethodPost, page.URL("/sso/rules", "claim", claim, "value", value)+target), &rule))
	return rule.ID
}

// AddSSORole adds a role that trusts nobody to the account of Root, and attaches some of AWS's managed policies.
func (s *Site) AddSSORole(name string, policies ...string) {
	s.t.Helper()
	s.Root.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument",
		servicetest.Policy(`"Effect": "Deny", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"`)).OK()
	for _, policy := range policies {
		s.Root.Query("iam:AttachRolePolicy", "RoleName", name, "PolicyArn", "arn:aws:iam::aws:policy/"+policy).OK()
	}
}
