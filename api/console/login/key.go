package login

import (
	"crypto/hmac"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store"
	"eucad/store/module/console"
)

func (s *Server) keyPage(r *page.Request) (*ui.Page, error) {
	return s.offerSSO(r, &ui.Page{Title: "Log in", Tabs: tabs(r), Form: &ui.Form{Submit: "Log in", Fields: []ui.Field{
		{Name: "access-key-id", Label: "Access key ID", Required: true, Autocomplete: "username", Placeholder: "AKIA…"},
		{Name: "secret-access-key", Label: "Secret access key", Type: ui.Password, Required: true,
			Autocomplete: "current-password"},
	}}})
}

// submitKey is not throttled: a secret cannot be guessed, and a limit would let anyone who knows the key's ID or
// shares its owner's address lock the owner out.
func (s *Server) submitKey(r *page.Request) (page.Outcome, error) {
	ctx, id := r.Context(), strings.TrimSpace(r.PostFormValue("access-key-id"))
	if strings.HasPrefix(id, "ASIA") { // a session could outlast them, and would lack their limits
		return page.Outcome{}, refuse("access-key-id", "Temporary credentials cannot log in. Use a long-term access key.")
	}
	isAlias := s.Alias != "" && id == s.Alias
	if isAlias {
		id = s.AliasOf
	}
	var who console.Session
	var right bool
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		key, secret, ok, err := rx.AccessKey(ctx, id)
		if isAlias {
			secret = s.Alias
		}
		if ok {
			who = console.Session{AccountID: key.AccountID, UserID: key.UserID, AccessKeyID: key.ID}
			given := strings.TrimSpace(r.PostFormValue("secret-access-key"))
			right = hmac.Equal([]byte(given), []byte(secret)) && !key.Inactive
		}
		return err
	})
	if err != nil {
		return page.Outcome{}, err
	}
	if !right {
		s.record(r, who, failedAuthentication)
		return page.Outcome{}, refuse("secret-access-key",
			"The access key ID or the secret is wrong, or the key is inactive.")
	}
	s.KeyUsed(id, address(r).String())
	return s.finish(r, who)
}
