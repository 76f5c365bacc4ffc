package sns

import (
	"context"
	"net/url"
	"strings"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/sns"
)

// listWork is a service.WorkLister.
func listWork(ctx context.Context, rx store.Rx, account string) (all []service.Work, _ error) {
	topics, err := sns.Topics.List(ctx, rx, account)
	for _, t := range topics {
		subscriptions, err := t.Subscriptions(ctx, rx) // also those of other accounts
		if err != nil {
			return nil, err
		}
		for _, sub := range subscriptions {
			all = append(all, service.Work{Kind: "subscription", Name: arn.Parse(sub.ARN).Resource,
				Targets: []string{recipient(&sub)}})
		}
	}
	return all, err
}

// recipient tells the operator who gets a subscription's messages. The whole endpoint may be secret or personal.
func recipient(sub *sns.Subscription) string {
	if isInCloud(sub) {
		return sub.Protocol + ":" + arn.Parse(sub.Endpoint).Account
	}
	if sub.IsEmail() {
		return "email:" + sub.Endpoint[strings.LastIndex(sub.Endpoint, "@")+1:]
	}
	u, err := url.Parse(sub.Endpoint)
	if err != nil {
		return sub.Protocol
	}
	return u.Scheme + "://" + u.Host
}
