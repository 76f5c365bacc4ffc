package rds

import (
	"context"

	"eucad/api/cloudformation/resource"
)

const subscriptionName = "SubscriptionName"

func subscriptionType() *resource.Type {
	return named("EventSubscription", subscriptionName, "es", resource.Type{
		Create: operation{Defaults: values{"Enabled": true}},
		ID:     "EventSubscription.CustSubscriptionId", Item: "EventSubscriptionsList.0",
		Setters: []operation{{Coded: "Enabled EventCategories SourceIds SourceType", Do: modifySubscription}},
		Actual: func(_ context.Context, _ *step, item values) error {
			item["EventCategories"], item["SourceIds"] = item["EventCategoriesList"], item["SourceIdsList"]
			item.Unset("SourceType")
			return nil
		},
	})
}

// modifySubscription changes the type of the sources between removing the old ones and adding the new ones.
func modifySubscription(ctx context.Context, s *step) error {
	have, err := resource.Remember(s, "sources", func() ([]any, error) {
		out, err := s.Read(ctx, api+"DescribeEventSubscriptions", values{subscriptionName: s.ID})
		return out.List("EventSubscriptionsList.0.SourceIdsList"), err
	})
	if err != nil {
		return err
	}
	each := func(action string, sources []any) error {
		for _, id := range sources {
			if err := s.Do(ctx, api+action, values{subscriptionName: s.ID, "SourceIdentifier": id}); err != nil {
				return err
			}
		}
		return nil
	}
	removed, added := resource.Diff(have, s.New.List("SourceIds"))
	if err := each("RemoveSourceIdentifierFromSubscription", removed); err != nil {
		return err
	}
	err = s.Do(ctx, api+"ModifyEventSubscription", values{subscriptionName: s.ID,
		"Enabled": !s.New.Has("Enabled") || s.New.Bool("Enabled"), "SourceType": s.New.String("SourceType"),
		"EventCategories": s.New.List("EventCategories")})
	if err != nil {
		return err
	}
	return each("AddSourceIdentifierToSubscription", added)
}
