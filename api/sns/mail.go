package sns

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"eucad/api/delivery"
	"eucad/api/sns/email"
	"eucad/store/module/sns"
)

// maxEmailAge is how long AWS tries to send an email.
const maxEmailAge = 6 * time.Hour

func (s *server) mail(ctx context.Context, t *topic, sub *subscriber, d *delivery.Delivery, e *envelope) error {
	now := s.DB.Now()
	hour := now.Truncate(time.Hour)
	switch {
	case s.Mail == nil:
		return delivery.Permanent(errors.New("the operator has not set --smtp"))
	case d.Attempts > 0 && now.Sub(d.Created) > maxEmailAge:
		return delivery.Permanent(errors.New("the email could not be sent in time"))
	case !s.emails.take(t.AccountID, hour, t.Limits.OfQuota(&sns.EmailQuota)):
		return delivery.RetryAfter(hour.Add(time.Hour).Sub(now), errors.New("the account has sent too many emails"))
	}
	// Before the recipient has agreed, the only text of the tenant's is the name of the topic.
	m := email.Message{ID: d.ID, To: sub.Endpoint, Subject: "Confirm your subscription",
		Body: e.Message + "\n\nSubscribeURL: " + e.SubscribeURL + "\n\nIgnore this email if you want no notifications.\n"}
	switch sub.State {
	case sns.Unsubscribed:
		m.Subject = "You have unsubscribed"
	case sns.Confirmed:
		m.Name, m.Subject = t.DisplayName, cmp.Or(e.Subject, "Notification from "+t.Name)
		m.Body = e.Message + "\n\n--\nTo unsubscribe, visit " + e.UnsubscribeURL + "\n"
	}
	if sub.Protocol == "email-json" {
		m.Body = d.Body
	}
	err := s.Mail.Send(ctx, m)
	var trouble error
	if errors.Is(err, email.ErrServer) {
		trouble = err
		s.emails.giveBack(t.AccountID)
	}
	s.DB.Troubles().Note("--smtp", trouble, "check the mail server, --smtp-from and --smtp-password-file")
	if errors.Is(err, email.ErrRefused) {
		return delivery.Permanent(err)
	}
	return err
}

// hourlyCounts count each account's emails in the current hour.
type hourlyCounts struct {
	mu     sync.Mutex
	hour   time.Time
	counts map[string]int64
}

func (c *hourlyCounts) take(account string, hour time.Time, limit int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !hour.Equal(c.hour) {
		c.hour, c.counts = hour, map[string]int64{}
	}
	if c.counts[account] >= limit {
		return false
	}
	c.counts[account]++
	return true
}

func (c *hourlyCounts) giveBack(account string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[account] = max(0, c.counts[account]-1)
}
