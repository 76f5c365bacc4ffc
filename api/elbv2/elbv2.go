// Package elbv2 serves the API of Application and Network Load Balancers.
//
// A handler authorizes its resource in the transaction that changes it, translates the request into rows of
// store/module/elb, and leaves the rules that span several rows to that package.
//
// https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/
package elbv2

import (
	"eucad/api/elbv2/wire"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

type server struct {
	service.Deps
	zones     func() []string
	checkLogs elb.LogCheck
}

var actions = service.Table[*server]{
	"AddListenerCertificates":        service.Write((*server).addListenerCertificates),
	"AddTags":                        service.Write((*server).addTags),
	"CreateListener":                 service.Write((*server).createListener),
	"CreateLoadBalancer":             service.Write((*server).createLoadBalancer),
	"CreateRule":                     service.Write((*server).createRule),
	"CreateTargetGroup":              service.Write((*server).createTargetGroup),
	"DeleteListener":                 service.Write((*server).deleteListener),
	"DeleteLoadBalancer":             service.Write((*server).deleteLoadBalancer),
	"DeleteRule":                     service.Write((*server).deleteRule),
	"DeleteTargetGroup":              service.Write((*server).deleteTargetGroup),
	"DeregisterTargets":              service.Write((*server).deregisterTargets),
	"DescribeAccountLimits":          service.Read((*server).describeAccountLimits),
	"DescribeCapacityReservation":    service.Read((*server).describeCapacityReservation),
	"DescribeListenerAttributes":     service.Read((*server).describeListenerAttributes),
	"DescribeListenerCertificates":   service.Read((*server).describeListenerCertificates),
	"DescribeListeners":              service.Read((*server).describeListeners),
	"DescribeLoadBalancerAttributes": service.Read((*server).describeLoadBalancerAttributes),
	"DescribeLoadBalancers":          service.Read((*server).describeLoadBalancers),
	"DescribeRules":                  service.Read((*server).describeRules),
	"DescribeSSLPolicies":            service.Handle((*server).describeSSLPolicies),
	"DescribeTags":                   service.Read((*server).describeTags),
	"DescribeTargetGroupAttributes":  service.Read((*server).describeTargetGroupAttributes),
	"DescribeTargetGroups":           service.Read((*server).describeTargetGroups),
	"DescribeTargetHealth":           service.Read((*server).describeTargetHealth),
	"ModifyListener":                 service.Write((*server).modifyListener),
	"ModifyListenerAttributes":       service.Write((*server).modifyListenerAttributes),
	"ModifyLoadBalancerAttributes":   service.Prepare((*server).checkLogBucket, (*server).modifyLoadBalancerAttributes),
	"ModifyRule":                     service.Write((*server).modifyRule),
	"ModifyTargetGroup":              service.Write((*server).modifyTargetGroup),
	"ModifyTargetGroupAttributes":    service.Write((*server).modifyTargetGroupAttributes),
	"RegisterTargets":                service.Prepare((*server).checkInvocation, (*server).registerTargets),
	"RemoveListenerCertificates":     service.Write((*server).removeListenerCertificates),
	"RemoveTags":                     service.Write((*server).removeTags),
	"SetIpAddressType":               service.Write((*server).setIPAddressType),
	"SetRulePriorities":              service.Write((*server).setRulePriorities),
	"SetSecurityGroups":              service.Write((*server).setSecurityGroups),
	"SetSubnets":                     service.Write((*server).setSubnets),
}

// New returns the service. zones omits aliases, so that a balancer on a single cluster never needs a second subnet.
func New(d service.Deps, zones func() []string, checkLogs elb.LogCheck) service.Service {
	return service.Service{Model: wire.Model, Title: "Elastic Load Balancing v2",
		Taggables: taggables(d),
		Work:      listWork,
		Actions:   service.Bind(&server{d, zones, checkLogs}, actions), Permissions: permissions(),
		Codes: service.Codes{Invalid: validationError},
		Options: map[string]service.Options{"*": {PageSize: 400, KeepEmpty: []string{"SecurityGroups",
			"Actions.member.1.RedirectConfig.Query", "DefaultActions.member.1.RedirectConfig.Query"}}},
	}
}

const validationError = "ValidationError"

func invalid(format string, args ...any) error { return cloud.Faultf(validationError, format, args...) }

func misconfigured(format string, args ...any) error {
	return cloud.Faultf("InvalidConfigurationRequest", format, args...)
}

func unsupported(what string) error { return invalid("This cloud does not support %s.", what) }

// valueOr returns a member of a request, or fallback if it is absent.
func valueOr[T any](member *T, fallback T) T {
	if member == nil {
		return fallback
	}
	return *member
}
