// Package sns serves Amazon SNS, with subscriptions for SQS, HTTP and email.
//
// Publish filters, signs and encrypts a message, and commits one delivery for each subscription before it answers.
// Package delivery then calls deliver, which decrypts the message and sends it, if the subscription still exists.
//
// Requests for confirmation start as a mark on the subscription, which a loop turns into a delivery. Their token is
// the subscription's ID, sealed with the store's key.
//
// https://docs.aws.amazon.com/sns/latest/api/
package sns

import (
	"net/http"
	"strings"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/api/sns/email"
	"eucad/api/sns/webhook"
	"eucad/api/sns/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

// Outside is how SNS reaches endpoints outside the cloud.
type Outside struct {
	Web  webhook.Client
	Mail *email.Server // nil if the operator has named none
}

type server struct {
	messaging.Deps
	Outside
	deliveries *delivery.Queue
	topics     messaging.Cache[topic] // with their subscribers
	cipher     messaging.Cipher
	signer     signer
	emails     hourlyCounts
	refusals   refusals
}

var actions = service.Table[*server]{
	"AddPermission":             service.Write((*server).addPermission),
	"ConfirmSubscription":       service.Write((*server).confirmSubscription),
	"CreateTopic":               service.Write((*server).createTopic),
	"DeleteTopic":               service.Write((*server).deleteTopic),
	"GetSubscriptionAttributes": service.Read((*server).getSubscriptionAttributes),
	"GetTopicAttributes":        service.Read((*server).getTopicAttributes),
	"ListSubscriptions":         service.Read((*server).listSubscriptions),
	"ListSubscriptionsByTopic":  service.Read((*server).listSubscriptionsByTopic),
	"ListTagsForResource":       service.Read((*server).listTagsForResource),
	"ListTopics":                service.Read((*server).listTopics),
	"Publish":                   service.Handle((*server).publish),
	"PublishBatch":              service.Handle((*server).publishBatch),
	"RemovePermission":          service.Write((*server).removePermission),
	"SetSubscriptionAttributes": service.Write((*server).setSubscriptionAttributes),
	"SetTopicAttributes":        service.Write((*server).setTopicAttributes),
	"Subscribe":                 service.Write((*server).subscribe),
	"TagResource":               service.Write((*server).tagResource),
	"Unsubscribe":               service.Write((*server).unsubscribe),
	"UntagResource":             service.Write((*server).untagResource),
}

const (
	principal    = "sns.amazonaws.com"
	deliveryKind = "subscription"
)

// New returns SNS.
func New(d messaging.Deps, deliveries *delivery.Queue, o Outside) service.Service {
	s := &server{Deps: d, Outside: o, deliveries: deliveries, signer: signer{db: d.DB},
		topics: messaging.Cache[topic]{DB: d.DB, Load: loadWithSubscribers,
			Kinds: []store.Kind{sns.Topics.Kind, sns.Subscriptions.Kind, store.KindAccount}},
		cipher: messaging.Cipher{Deps: d.Deps, Service: "sns", ContextKey: "aws:sns:topicArn", Codes: map[string]string{
			"": "KMSAccessDenied", "DisabledException": "KMSDisabled", "KMSInvalidStateException": "KMSInvalidState",
			"NotFoundException": "KMSNotFound"}},
	}
	deliveries.Register(deliveryKind, s.deliver)
	deliveries.Observe(principal, s.observe)
	permissions := authz.Declarations{}
	for name := range actions {
		permissions[name] = authz.Public // the handler decides, with the topic's tags and policy
	}
	publish := service.Options{DataPlane: true, MaxBody: 5 * maxMessageSize, KeepEmpty: []string{"*"}}
	return service.Service{Model: wire.Model, Title: "SNS", Actions: service.Bind(s, actions),
		Taggables: taggables(d.Deps), Parent: s.openParent,
		Work:        listWork,
		Permissions: permissions, ResourcePolicies: true,
		Codes: service.Codes{Invalid: invalidParameter, Throttled: "Throttled"},
		Options: map[string]service.Options{"Publish": publish, "PublishBatch": publish,
			"ConfirmSubscription": {Unsigned: true}, "Unsubscribe": {Unsigned: true},
			"CreateTopic": {KeepEmpty: []string{"*"}}, "TagResource": {KeepEmpty: []string{"*"}}},
		Files: map[string]http.HandlerFunc{CertificatePath: s.signer.serveCertificate},

		Controllers: []service.Controller{s.subscriptionController()},
		Loops:       []service.Loop{{Name: "mail password", Until: s.checkMailPassword}},
	}
}

const invalidParameter = "InvalidParameter"

func invalid(format string, args ...any) error {
	return cloud.Faultf(invalidParameter, "Invalid parameter: "+format, args...)
}

func (s *server) url(path string) string { return strings.TrimSuffix(s.Site.Endpoint, "/") + path }
