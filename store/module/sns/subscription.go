package sns

import (
	"context"
	"time"

	"eucad/store"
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

const unconfirmed = `SELECT body FROM sns_subscription WHERE expires > 0 `

// Asking returns a batch of the subscriptions that AskForConfirmation has marked.
func Asking(ctx context.Context, r store.Reader) ([]Subscription, error) {
	return Subscriptions.Query(ctx, r, unconfirmed+`AND body -> 'Ask' = 'true' ORDER BY expires LIMIT 100`)
}

// MarkAsked clears the marks that Asking has returned, but not newer ones.
func MarkAsked(ctx context.Context, tx store.Tx, asked []Subscription) error {
	for _, old := range asked {
		s, _, err := Subscriptions.Find(ctx, tx, old.ARN)
		if s.Ask = false; err == nil && s.Expires.Equal(old.Expires) {
			err = Subscriptions.Put(ctx, tx, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// NextToExpire returns the unconfirmed subscription that expires first, and whether there is one.
func NextToExpire(ctx context.Context, r store.Reader) (Subscription, bool, error) {
	return Subscriptions.First(ctx, r, unconfirmed+`ORDER BY expires LIMIT 1`)
}

// DeleteExpired deletes a batch of expired subscriptions.
func DeleteExpired(ctx context.Context, tx store.Tx) error {
	return deleteSubscriptions(ctx, tx, unconfirmed+`AND expires <= ? LIMIT 100`, tx.Now().UnixMilli())
}

func deleteSubscriptions(ctx context.Context, tx store.Tx, query string, arg any) error {
	all, err := Subscriptions.Query(ctx, tx, query, arg)
	for i := 0; err == nil && i < len(all); i++ {
		err = Subscriptions.Delete(ctx, tx, all[i])
	}
	return err
}
