// Package console holds the sessions of the web console, and its settings for single sign-on. They are stored, so
// that they outlast a restart and all front ends share them.
package console

import (
	"time"

	"eucad/store"
)

// Module is the console's part of the store.
var Module = store.Module{Name: "console", Tables: []store.AnyTable{Sessions, Providers, Rules},
	Newest:      []store.Kind{Providers.Kind, Rules.Kind}, // no hold stops an operator from signing in
	Bookkeeping: []store.Kind{Sessions.Kind},
	ARN:         func(_, _, _ string) string { return "" }} // a session is no resource of an API

const notForHosts = "only the front end serves the console"

// A Session is a login. It has no secret: the browser has a token, of which ID is the hash.
type Session struct {
	ID        string
	AccountID string
	UserID    string `json:",omitempty"` // of an IAM user or, with a RuleID, a role; "" for the root user
	Operator  bool   `json:",omitempty"`

	// The session ends when the credential that it was started with does. One from a login link has none.
	AccessKeyID string `json:",omitempty"`
	Password    string `json:",omitempty"` // a fingerprint of the login profile
	RuleID      string `json:",omitempty"` // of single sign-on
	Person      Person `json:",omitzero"`  // whom the rule has admitted

	// Restored is when the store had last been restored. Another restore ends the session, or it could undo a logout.
	Restored time.Time `json:",omitzero"`

	Created, Expires time.Time
	MFA              time.Time `json:",omitzero"`
}

// Sessions holds the sessions by ID.
var Sessions = store.NewTable(
	store.Noun{Kind: "console_session", NotForHosts: notForHosts},
	func(s *Session) (id, account string) { return s.ID, s.AccountID },
	store.Column[Session]{Name: "expires", Value: func(s *Session) any { return s.Expires.Unix() }},
)
