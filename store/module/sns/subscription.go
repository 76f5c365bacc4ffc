package sns

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/sql/sqldb"
)

// The states of a subscription.
const (
	Pending      = "PendingConfirmation"
	Confirmed    = "Confirmed"
	Unsubscribed = "Deleted" // by an anonymous request, which its endpoint can undo
)

// A Subscription connects a topic to an endpoint.
type Subscription struct {
	ARN, AccountID, TopicARN string
	Principal                string // who subscribed
	Protocol, Endpoint       string
	SealedURL                []byte `json:",omitempty"` // if it has a password, which Endpoint hides

	State         string
	Ask           bool      `json:",omitempty"` // its endpoint has yet to be asked for confirmation
	ConfirmedBy   string    `json:",omitempty"` // the account that signed the confirmation
	Authenticated bool      `json:",omitempty"` // only a signed request can unsubscribe
	Expires       time.Time `json:",omitzero"`  // unless it is Confirmed

	Raw                           bool   `json:",omitempty"`
	FilterPolicy, FilterScope     string `json:",omitempty"`
	DeliveryPolicy, DeadLetterARN string `json:",omitempty"`
}

// IsHTTP reports whether the endpoint is a URL.
func (s *Subscription) IsHTTP() bool { return s.Protocol == "http" || s.Protocol == "https" }

// IsEmail reports whether the endpoint is an email address.
func (s *Subscription) IsEmail() bool { return s.Protocol == "email" || s.Protocol == "email-json" }

// SameEndpoint reports whether one account has made both subscriptions for one endpoint.
func (s *Subscription) SameEndpoint(other Subscription) bool {
	return s.AccountID == other.AccountID && s.Protocol == other.Protocol && s.Endpoint == other.Endpoint
}

// confirmationTime is how long AWS keeps an unconfirmed subscription.
const confirmationTime = 48 * time.Hour

// AskForConfirmation marks s, unless its endpoint was asked within the last minute.
func (s *Subscription) AskForConfirmation(now time.Time) {
	if expires := now.Add(confirmationTime); expires.Sub(s.Expires).Abs() >= time.Minute {
		s.Ask, s.Expires = true, expires
	}
}

// Expired reports whether it is too late to confirm s.
func (s *Subscription) Expired(now time.Time) bool {
	return !s.Expires.IsZero() && !now.Before(s.Expires)
}

// SubscriptionsDue lists for a controller those that AskForConfirmation has marked, and then those that expire.
func SubscriptionsDue(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	marked := `body -> 'Ask' = 'true'`
	if rx.Dialect() == sqldb.SQLite { // where a damaged body would fail the query
		marked = `CASE WHEN json_valid(CAST(body AS TEXT)) THEN ` + marked + ` END`
	}
	asking, err := rx.Due(ctx, `SELECT id, account_id, 0 FROM sns_subscription WHERE expires > 0 AND `+marked+
		` ORDER BY expires`)
	if err != nil {
		return nil, err
	}
	expiring, err := rx.DueIn(ctx, Subscriptions.Kind, "id", "expires")
	return append(asking, expiring...), err
}

// MarkAsked clears the mark that a subscription had when it was read, but not a newer one.
func MarkAsked(ctx context.Context, tx store.Tx, asked *Subscription) error {
	s, _, err := Subscriptions.Find(ctx, tx, asked.ARN)
	if err != nil || !s.Expires.Equal(asked.Expires) {
		return err
	}
	s.Ask = false
	return Subscriptions.Put(ctx, tx, s)
}

func deleteSubscriptions(ctx context.Context, tx store.Tx, query string, arg any) error {
	all, err := Subscriptions.Query(ctx, tx, query, arg)
	for i := 0; err == nil && i < len(all); i++ {
		err = Subscriptions.Delete(ctx, tx, all[i])
	}
	return err
}
