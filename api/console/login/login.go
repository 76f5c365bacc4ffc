// Package login has the pages that start and end a session: by password, by access key, by a one-time link and by
// single sign-on.
//
// Unlike other pages, these read the store, because there is nobody yet to call the APIs as.
package login

import (
	"errors"
	"net/http"
	"sync/atomic"

	"eucad/api/console/page"
	"eucad/api/console/session"
	"eucad/api/console/sso"
	"eucad/api/console/ui"
	"eucad/net/guard"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/console"
)

// A Server serves the login pages. Set its fields before the first request.
type Server struct {
	DB       *store.DB
	Sessions *session.Manager
	Trail    *audit.Trail
	URL      string // of the console, without a path; "" if it is turned off
	CABundle string // the file with the CAs that the API's clients must trust; "" if they need none

	// KeyUsed is called for each login with an access key, with the client's address.
	KeyUsed func(id, from string)

	// Alias, which only eucad sim sets, is accepted as both the ID and the secret of the access key AliasOf.
	Alias, AliasOf string

	links         links
	throttle      throttle
	verified      verifiedLogins
	providerCalls atomic.Int32 // in progress
}

// Register adds the pages.
func (s *Server) Register(m *page.Mux) {
	m.Public().Form("/login", welcome(s.passwordPage), s.submitPasswordStep)
	m.Public().Form("/login/key", welcome(s.keyPage), s.submitKey)
	m.Public().Form(linkPath, welcome(linkPage), s.submitLink)
	m.Public().Handle("GET "+ssoPath, s.beginSSO)
	m.Public().Handle("GET "+sso.CallbackPath, s.ssoCallback)
	m.Public().Form(choicePath, welcome(s.choicePage), s.submitChoice)
	m.Public().Action("/logout", s.logout)
	m.Tenant().Page("/account", s.accountPage)
	m.Tenant().Action(credentialsPath, s.issueCredentials)
	m.Tenant().Handle("GET "+bundlePath, s.serveBundle)
	m.Tenant().Form("/account/password", changePage, s.submitChange)
}

// welcome exempts loading a page from the guard's delays. Failed attempts are still delayed.
func welcome(build page.Builder) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		if r.Method == http.MethodGet {
			guard.Welcome(r.Context())
		}
		return build(r)
	}
}

// next returns the page that the user asked for before logging in, or "".
func next(r *page.Request) string {
	if url := page.LocalURL(r.URL.Query().Get("next")); url != "/" {
		return url
	}
	return ""
}

func tabs(r *page.Request) []ui.Value {
	return []ui.Value{
		ui.Link("Password", page.URL("/login", "next", next(r))),
		ui.Link("Access key", page.URL("/login/key", "next", next(r))),
	}
}

// refuse returns an error that is shown beside a field.
func refuse(field, message string) error {
	return page.InField(field, cloud.Faultf("AuthFailure", "%s", message))
}

// errUnavailable is only for those who have proved who they are.
var errUnavailable = cloud.Faultf("Blocked",
	"The account is suspended, or the user or its credentials have just changed. Ask the operator of this cloud.")

// finish starts a session for someone who has passed all checks.
func (s *Server) finish(r *page.Request, who console.Session) (page.Outcome, error) {
	_, cookie, err := s.Sessions.Start(r.Request, who)
	if errors.Is(err, page.ErrNoSession) {
		s.record(r, who, "The account is suspended, or the credentials have changed")
		return page.Outcome{}, errUnavailable
	}
	if err != nil {
		return page.Outcome{}, err
	}
	guard.Trust(r.Context())
	s.record(r, who, "")
	return page.Outcome{URL: page.LocalURL(next(r)), Cookie: cookie}, nil
}

func (s *Server) logout(r *page.Request) (page.Outcome, error) {
	cookie, err := s.Sessions.End(r.Request)
	if err != nil { // the user must not believe that the session has ended
		return page.Outcome{Page: &ui.Page{Title: "Not logged out", Body: []ui.Component{ui.Failed(err)}}}, nil
	}
	return page.Outcome{URL: "/login", Cookie: cookie}, nil
}
