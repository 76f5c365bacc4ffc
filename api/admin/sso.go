package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"eucad/api/console/sso"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

// SSO describes single sign-on for the web console. It never has the client secret.
type SSO struct {
	Issuer      string    `json:"issuer"` // "" if single sign-on is off
	ClientID    string    `json:"client_id"`
	HasSecret   bool      `json:"has_client_secret"`
	HasCA       bool      `json:"has_ca"`
	Scopes      []string  `json:"scopes"`
	RedirectURL string    `json:"redirect_url"` // "" if the console is off
	Rules       []SSORule `json:"rules"`
}

// SSOFiles is the body of PUT /sso. The other settings are in the query, which the audit trail records.
type SSOFiles struct {
	ClientSecret string `json:"client_secret"`
	CA           string `json:"ca"`
}

func (s *Server) handleSSO(mux *http.ServeMux) {
	mux.Handle("GET /sso", answer(s.getSSO))
	mux.Handle("PUT /sso", answer(s.setSSO))
	mux.Handle("DELETE /sso", answer(s.removeSSO))
	mux.Handle("POST /sso/rules", answer(s.addSSORule))
	mux.Handle("DELETE /sso/rules/{id}", answer(s.removeSSORule))
}

func (s *Server) getSSO(r *http.Request) (out SSO, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		p, _, err1 := console.Providers.Find(ctx, rx, console.ProviderID)
		rules, err2 := listSSORules(ctx, rx)
		out = SSO{Issuer: p.Issuer, ClientID: p.ClientID, HasSecret: p.SealedSecret != nil, HasCA: p.CA != "",
			Scopes: p.Scopes, Rules: rules}
		return cmp.Or(err1, err2)
	})
	if s.ConsoleURL != "" {
		out.RedirectURL = s.ConsoleURL + sso.CallbackPath
	}
	return out, err
}

// setSSO answers PUT /sso with the parameters issuer, client-id, scopes and keep-rules.
// It stores only a provider that answers.
func (s *Server) setSSO(r *http.Request) (SSO, error) {
	ctx, q := audited(r, "PutSSOProvider"), r.URL.Query()
	var files SSOFiles
	switch err := json.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(&files); {
	case err != nil:
		return SSO{}, cloud.Faultf("InvalidParameterValue", "The secret and the CA are malformed, or larger than 1 MiB.")
	case q.Get("issuer") == "" || q.Get("client-id") == "":
		return SSO{}, cloud.Faultf("MissingParameter", "Specify the provider with --issuer URL and --client-id ID.")
	case s.ConsoleURL == "":
		return SSO{}, cloud.Faultf("UnsupportedOperation",
			"The web console is turned off. Turn it on with eucad setup --console ADDRESS.")
	}
	scopes := strings.Fields(strings.ReplaceAll(q.Get("scopes"), ",", " "))
	p := console.Provider{Issuer: q.Get("issuer"), ClientID: q.Get("client-id"), CA: files.CA,
		Scopes: slices.DeleteFunc(scopes, func(scope string) bool { return scope == "openid" })}
	if files.ClientSecret != "" {
		p.SealedSecret = s.DB.Seal([]byte(files.ClientSecret), console.ProviderID)
	}
	if _, err := sso.Discover(ctx, p, files.ClientSecret, s.ConsoleURL); err != nil {
		return SSO{}, cloud.Faultf("InvalidParameterValue", "%v", err)
	}
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		old, _, err1 := console.Providers.Find(ctx, tx, console.ProviderID)
		rules, err2 := console.CurrentRules(ctx, tx)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		if old.Issuer != p.Issuer && len(rules) > 0 && q.Get("keep-rules") != "true" {
			return cloud.Faultf("IncorrectState", "The rules are for %s, and may admit other people at another issuer. "+
				"Pass --keep-rules, or run eucad sso remove first.", old.Issuer)
		}
		return errors.Join(console.Providers.Put(ctx, tx, p), tx.Audit(ctx))
	})
	if err != nil {
		return SSO{}, err
	}
	return s.getSSO(r)
}

// removeSSO removes the provider and all rules.
func (s *Server) removeSSO(r *http.Request) (SSO, error) {
	ctx := audited(r, "DeleteSSOProvider")
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		p, err1 := findSSOProvider(ctx, tx.Rx)
		rules, err2 := console.CurrentRules(ctx, tx)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		for _, rule := range rules {
			rule.Removed = true
			if err := console.Rules.Put(ctx, tx, rule); err != nil {
				return err
			}
		}
		return errors.Join(console.Providers.Delete(ctx, tx, p), tx.Audit(ctx))
	})
	if err != nil {
		return SSO{}, err
	}
	return s.getSSO(r)
}

func findSSOProvider(ctx context.Context, rx store.Rx) (console.Provider, error) {
	p, ok, err := console.Providers.Find(ctx, rx, console.ProviderID)
	if err == nil && !ok {
		err = cloud.Faultf("IncorrectState", "Single sign-on is off. Turn it on with eucad sso set.")
	}
	return p, err
}
