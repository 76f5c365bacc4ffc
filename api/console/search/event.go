package search

import (
	"eucad/api/console/cache"
	"eucad/api/console/event"
	"eucad/api/console/page"
	"eucad/api/events/wire"
	"eucad/api/query"
	"eucad/api/service"
)

func allBuses(r *page.Request) ([]wire.EventBus, error) {
	return page.Cached(r, "to search: event buses", cache.Tables("events_bus"),
		func() ([]wire.EventBus, error) { return event.Buses(r) })
}

func eventResource(arn, description *string) Resource {
	link := event.Link(*arn)
	return Resource{ID: *arn, Name: link.Text, URL: link.URL, Texts: []string{query.Val(description)}, arn: *arn}
}

func buses(r *page.Request) ([]Resource, error) {
	all, err := allBuses(r)
	return service.Convert(all, func(b *wire.EventBus) Resource { return eventResource(b.Arn, b.Description) }), err
}

func rules(r *page.Request) (found []Resource, _ error) {
	all, busErr := allBuses(r)
	if busErr != nil { // every account has this one
		all = []wire.EventBus{{Name: new("default")}}
	}
	for _, b := range all {
		rules, err := event.Rules(r, *b.Name)
		if err != nil {
			return found, err
		}
		for _, rule := range rules {
			found = append(found, eventResource(rule.Arn, rule.Description))
		}
	}
	return found, busErr
}
