package route53

import (
	"net/netip"
	"time"

	"eucad/store"
)

// A Status is what the checkers last reported of a health check's endpoint. It is written only when that changes.
type Status struct {
	ID, AccountID string            // the health check's
	Checkers      map[string]Report // by the name of the head
}

// A Report is one checker's conclusion, before any inversion.
type Report struct {
	Addr    netip.Addr `json:",omitzero"` // the checker's
	Healthy bool
	Status  string
	Since   time.Time

	LastFailure string    `json:",omitempty"`
	Failed      time.Time `json:",omitzero"`
}

// Statuses holds the statuses. A health check has none before its first report.
var Statuses = store.NewTable(
	store.Noun{Kind: KindStatus, NotLimited: "a health check has at most one"},
	func(s *Status) (id, account string) { return s.ID, s.AccountID },
)
