package sns

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sns/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/sns"
	"eucad/store/traffic"
)

const tokenLabel = "confirmation of "

func (s *server) confirmSubscription(
	ctx context.Context, tx store.Tx, in *wire.ConfirmSubscriptionInput,
) (_ *wire.ConfirmSubscriptionOutput, err error) {
	caller := service.Account(ctx)
	authenticate, ok := messaging.ParseBool(cmp.Or(query.Val(in.AuthenticateOnUnsubscribe), "false"))
	switch {
	case !ok:
		err = invalid("AuthenticateOnUnsubscribe")
	case caller != "": // the token stands for the permission of the topic's owner
		err = authz.Check(ctx, authz.Permission{Action: "sns:ConfirmSubscription", Resource: *in.TopicArn})
	case authenticate:
		err = cloud.Faultf(cloud.AccessDeniedSNS, "AuthenticateOnUnsubscribe requires a signed request.")
	}
	if err != nil {
		return nil, err
	}
	sealed, _ := hex.DecodeString(*in.Token) // Unseal refuses what is left
	id, err := tx.Unseal(sealed, tokenLabel+*in.TopicArn)
	if err != nil {
		return nil, invalid("Token")
	}
	sub, exists, err := sns.Subscriptions.Find(ctx, tx, *in.TopicArn+string(id))
	if !exists || err != nil || sub.Expired(tx.Now()) {
		return nil, cmp.Or(err, invalid("Token Reason: The subscription has expired or was deleted"))
	}
	out := &wire.ConfirmSubscriptionOutput{SubscriptionArn: &sub.ARN}
	if sub.State == sns.Confirmed && (sub.Authenticated || !authenticate) {
		return out, nil
	}
	sub.State, sub.Expires, sub.Ask = sns.Confirmed, time.Time{}, false
	sub.Authenticated, sub.ConfirmedBy = authenticate, caller
	return out, sns.Subscriptions.Put(ctx, tx, sub)
}

// confirmation returns the message that lets an endpoint confirm or restore its subscription.
func (s *server) confirmation(t *topic, sub *subscriber, d *delivery.Delivery) *envelope {
	token := hex.EncodeToString(s.DB.Seal([]byte(strings.TrimPrefix(sub.ARN, t.ARN)), tokenLabel+t.ARN))
	e := &envelope{Type: "SubscriptionConfirmation", MessageID: d.ID, Token: token, TopicARN: t.ARN,
		Message:      "You have chosen to subscribe to the topic " + t.ARN + ".\nTo confirm",
		SubscribeURL: s.url("/?Action=ConfirmSubscription&TopicArn=" + t.ARN + "&Token=" + token),
		Timestamp:    d.Created.UTC().Format(query.TimeFormat)}
	if sub.State == sns.Unsubscribed {
		e.Type = "UnsubscribeConfirmation"
		e.Message = "You have chosen to deactivate subscription " + sub.ARN + ".\nTo cancel this operation and restore"
	}
	e.Message += " the subscription, visit the SubscribeURL included in this message."
	return e
}

func (s *server) subscriptionController() service.Controller {
	return service.Controller{Name: "subscriptions", On: []store.Kind{sns.Subscriptions.Kind}, Due: sns.SubscriptionsDue,
		Step: s.maintain, Suspended: service.Continue, InDoubt: service.Continue}
}

// maintain asks an endpoint for confirmation, or deletes its subscription if it never gave it.
func (s *server) maintain(ctx context.Context, item store.Due) error {
	var sub sns.Subscription
	var expired bool
	read := func(rx store.Rx) (err error) {
		if sub, _, err = sns.Subscriptions.Find(ctx, rx, item.ID); err != nil {
			return err
		}
		paused, err := deletion.Paused(ctx, rx)
		expired = !paused && sub.Expired(rx.Now())
		return err
	}
	switch err := s.DB.Read(ctx, read); {
	case err != nil:
		return err
	case sub.Ask:
		return s.ask(ctx, &sub)
	case !expired:
		return nil
	}
	return s.DB.Write(ctx, func(tx store.Tx) error {
		if err := read(tx.Rx); err != nil || !expired {
			return err
		}
		return sns.Subscriptions.Delete(ctx, tx, sub)
	})
}

// ask starts the delivery before it clears the mark, so a crash can only repeat a request.
func (s *server) ask(ctx context.Context, sub *sns.Subscription) error {
	err := s.Messages.Write(ctx, func(tx traffic.Tx) error { return s.deliveries.Enqueue(tx, newDelivery(sub)) })
	if err != nil && !errors.Is(err, delivery.ErrFull) { // the subscriber of an account without room can ask again
		return err
	}
	return s.DB.Write(ctx, func(tx store.Tx) error { return sns.MarkAsked(ctx, tx, sub) })
}
