// Package events serves Amazon EventBridge's buses, rules and schedules.
//
// An event is matched with its bus's rules once (route.go), and is not stored itself. Each target of a matching rule
// gets a delivery in package delivery, which retries it. PutEvents commits those before it answers. The cloud's own
// events, those of schedules and audited calls (call.go) arrive through store/module/outbox.
//
// https://docs.aws.amazon.com/eventbridge/latest/APIReference/
package events

import (
	"eucad/api/delivery"
	"eucad/api/events/wire"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/store/cloud"
)

type server struct {
	messaging.Deps
	deliveries *delivery.Queue
	rules      ruleCache
	calls      *Calls
}

var actions = service.Table[*server]{
	"CreateEventBus":        service.Write((*server).createEventBus),
	"DeleteEventBus":        service.Write((*server).deleteEventBus),
	"DeleteRule":            service.Write((*server).deleteRule),
	"DescribeEventBus":      service.Read((*server).describeEventBus),
	"DescribeRule":          service.Read((*server).describeRule),
	"DisableRule":           service.Write((*server).disableRule),
	"EnableRule":            service.Write((*server).enableRule),
	"ListEventBuses":        service.Read((*server).listEventBuses),
	"ListRuleNamesByTarget": service.Read((*server).listRuleNamesByTarget),
	"ListRules":             service.Read((*server).listRules),
	"ListTagsForResource":   service.Read((*server).listTagsForResource),
	"ListTargetsByRule":     service.Read((*server).listTargetsByRule),
	"PutEvents":             service.Handle((*server).measurePutEvents),
	"PutPermission":         service.Write((*server).putPermission),
	"PutRule":               service.Write((*server).putRule),
	"PutTargets":            service.Write((*server).putTargets),
	"RemovePermission":      service.Write((*server).removePermission),
	"RemoveTargets":         service.Write((*server).removeTargets),
	"TagResource":           service.Write((*server).tagResource),
	"TestEventPattern":      service.Handle((*server).testEventPattern),
	"UntagResource":         service.Write((*server).untagResource),
	"UpdateEventBus":        service.Write((*server).updateEventBus),
}

const principal = "events.amazonaws.com"

// New returns EventBridge. It also runs the loops of deliveries, which need its rules.
func New(d messaging.Deps, deliveries *delivery.Queue, calls *Calls) service.Service {
	s := &server{Deps: d, deliveries: deliveries, calls: calls}
	deliveries.RouteWith(s.routeEntry)
	deliveries.Register(toBus, s.sendToBus)
	deliveries.Register(toLogs, s.sendToLogs)
	deliveries.Register(refused, refuse)
	deliveries.Observe(principal, s.countInvocation)
	deliveries.Observe("*", s.countFailure)
	return service.Service{Model: wire.Model, Title: "EventBridge", Actions: service.Bind(s, actions),
		Taggables:   taggables(d.Deps),
		Work:        listWork,
		Permissions: permissions(), ResourcePolicies: true,
		Options: map[string]service.Options{"PutEvents": {DataPlane: true, MaxBody: 8 * maxEventBytes}},
		Loops:   append(deliveries.Loops(), s.callLoop()), Controllers: []service.Controller{s.scheduleController()},
	}
}

const (
	alreadyExists = "ResourceAlreadyExistsException"
	notFound      = "ResourceNotFoundException"
)

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

// ignoreMissing makes a deletion idempotent.
func ignoreMissing(err error) error {
	if cloud.FaultCode(err) == notFound {
		return nil
	}
	return err
}

func (s *server) arn(account, resource string) string {
	return "arn:aws:events:" + s.Site.Region + ":" + account + ":" + resource
}
