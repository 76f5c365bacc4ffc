package sns

import (
	"context"
	"strings"

	"eucad/api/delivery"
	"eucad/store"
	stored "eucad/store/module/envelope"
	"eucad/store/module/sns"
	"eucad/store/traffic"
)

// EachKeyUse calls fn with the KMS keys that pending notifications need, whatever their topics use now.
func EachKeyUse(ctx context.Context, db *store.DB, messages *traffic.DB, fn func(account, topic, keyID string)) error {
	type use struct{ account, topic, subscription, keyID string }
	uses := map[use]bool{}
	err := messages.Read(ctx, func(rx traffic.Rx) error {
		return delivery.EachPending(db, rx, func(d *delivery.Delivery) {
			if h, _, _ := stored.Parse(d.Note); d.Kind == deliveryKind && h.Mode == stored.UnderKMS {
				uses[use{d.Account, d.SourceARN, strings.TrimPrefix(d.Target, external), h.KeyID()}] = true
			}
		})
	})
	if err != nil {
		return err
	}
	return db.Read(ctx, func(rx store.Rx) error {
		for u := range uses {
			// The deliveries of a former subscriber stay until their next attempt.
			if sub, ok, err := sns.Subscriptions.Find(ctx, rx, u.subscription); err != nil {
				return err
			} else if ok && sub.State == sns.Confirmed {
				fn(u.account, u.topic, u.keyID)
			}
		}
		return nil
	})
}
