package sns

import (
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

// prepareFunction validates a subscription of a function. That cannot confirm one, so only its owner may make it.
func (s *server) prepareFunction(sub *sns.Subscription) error {
	switch {
	case !delivery.IsFunction(sub.Endpoint, s.Site.Region):
		return invalid("Endpoint Reason: The protocol lambda needs the ARN of a function in this region")
	case arn.Parse(sub.Endpoint).Account != sub.AccountID:
		return cloud.Faultf(cloud.AccessDeniedSNS, "The account %s is not the owner of the lambda function %s",
			sub.AccountID, sub.Endpoint)
	}
	sub.State, sub.Authenticated = sns.Confirmed, true
	return nil
}

// functionEvent returns what a function gets. Unlike an envelope, it spells "Url", and omits nothing.
func functionEvent(subscriptionARN string, e *envelope) string {
	type object = map[string]any
	return messaging.JSON(object{"Records": []object{{
		"EventSource": "aws:sns", "EventVersion": "1.0", "EventSubscriptionArn": subscriptionARN,
		"Sns": object{"Type": e.Type, "MessageId": e.MessageID, "TopicArn": e.TopicARN,
			"Subject": service.Optional(e.Subject), "Message": e.Message, "Timestamp": e.Timestamp,
			"SignatureVersion": e.SignatureVersion, "Signature": e.Signature, "SigningCertUrl": e.SigningCertURL,
			"UnsubscribeUrl": e.UnsubscribeURL, "MessageAttributes": e.MessageAttributes},
	}}})
}
