// Package autoscaling serves EC2 Auto Scaling.
//
// Actions store what the caller wants. A loop follows the change feed, and gives a group a pass when a row that it
// depends on changes or one of its deadlines arrives (loop.go). A pass reads the group, asks package decide what to do,
// and does it in the same transaction (pass.go). Instances, targets, members, activities and notifications therefore
// commit together, so a crash can neither launch twice nor lose a lifecycle hook.
//
// Groups launch through the fleets' code, within what their last configuration was authorized for (blueprint.go).
//
// Policies and scheduled actions only change a group's sizes, in the transaction of the alarm or the schedule that
// causes it (policy_run.go, schedule_run.go).
//
// https://docs.aws.amazon.com/autoscaling/ec2/APIReference/
package autoscaling

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/autoscaling/wire"
	"eucad/api/delivery"
	"eucad/api/ec2/action"
	"eucad/api/ec2/fleet"
	"eucad/api/ec2/instance"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/series"
)

const principal = "autoscaling.amazonaws.com"

type server struct {
	service.Deps
	ec2        *action.Env
	fleets     *fleet.Server
	instances  *instance.Server
	deliveries *delivery.Queue
}

// New returns EC2 Auto Scaling.
func New(d service.Deps, ec2 *action.Env, deliveries *delivery.Queue, metrics *series.Store) service.Service {
	s := &server{Deps: d, ec2: ec2, fleets: fleet.New(ec2), instances: &instance.Server{Env: ec2}, deliveries: deliveries}
	actions := service.Bind(s, activityActions, configurationActions, describeActions, groupActions, hookActions,
		instanceActions, notificationActions, refreshActions, tagActions, trafficActions, warmPoolActions,
		metricActions, policyActions, scheduleActions)
	permissions := authz.Declarations{}
	for name := range actions {
		if permissions[name] = authz.InHandler("autoscaling:" + name); strings.HasPrefix(name, "Describe") {
			permissions[name] = authz.OnAny("autoscaling:" + name)
		}
	}
	return service.Service{Model: wire.Model, Title: "EC2 Auto Scaling", Actions: actions, Permissions: permissions,
		Taggables: taggables(d),
		Work:      listWork,
		Codes:     service.Codes{Invalid: "ValidationError", PageToken: "InvalidNextToken", Throttled: "Throttling"},
		Options: map[string]service.Options{
			"PutLifecycleHook": {KeepEmpty: []string{"NotificationTargetARN"}},
			"UpdateAutoScalingGroup": {KeepEmpty: []string{"PlacementGroup", "VPCZoneIdentifier",
				"MixedInstancesPolicy.InstancesDistribution.SpotMaxPrice", "MixedInstancesPolicy.LaunchTemplate.Overrides"}},
		},
		Controllers: []service.Controller{s.scheduleController()},
		Loops: []service.Loop{s.groupLoop(),
			{Name: "group metrics", Until: (&metricReporter{db: d.DB, series: metrics}).pass, On: []store.Kind{asg.KindGroup}},
		},
	}
}

// arn names a resource of the caller's, of the kind "autoScalingGroup" or "launchConfiguration".
func (s *server) arn(ctx context.Context, kind, id, name string) string {
	return "arn:aws:autoscaling:" + s.Site.Region + ":" + service.Account(ctx) + ":" + kind + ":" + id + ":" +
		kind + "Name/" + name
}

// authorize checks the current action on a resource.
func authorize(ctx context.Context, arn string, tags map[string]string, keys ...authz.Keys) error {
	p := authz.Permission{Action: "autoscaling:" + query.FromContext(ctx).Action, Resource: arn,
		Keys: slices.Concat(keys...)}
	for key, value := range tags {
		p.Keys.Add("aws:ResourceTag/"+key, value)
		p.Keys.Add("autoscaling:ResourceTag/"+key, value)
	}
	return authz.Check(ctx, p)
}

// find returns one of the caller's groups. Terraform recognizes the words "not found".
func find(ctx context.Context, rx store.Rx, name string) (*asg.Group, error) {
	g, ok, err := asg.FindGroup(ctx, rx, service.Account(ctx), name)
	if err == nil && !ok {
		err = invalid("AutoScalingGroup name not found - AutoScalingGroup '%s' not found", cloud.Clip(name))
	}
	return &g, err
}

// open returns a group, if the caller may perform the current action on it.
func (s *server) open(ctx context.Context, rx store.Rx, name string, keys ...authz.Keys) (*asg.Group, error) {
	g, err := find(ctx, rx, name)
	if err != nil {
		g.ID = s.arn(ctx, "autoScalingGroup", "*", name)
	}
	if err := authorize(ctx, g.ID, g.Tags, keys...); err != nil {
		return nil, err
	}
	if g.Deleting && !strings.HasPrefix(query.FromContext(ctx).Action, "Delete") {
		return nil, invalid("AutoScalingGroup %s is pending delete.", name)
	}
	return g, err
}

// openPass is open for an action that concerns all members.
func (s *server) openPass(ctx context.Context, tx store.Tx, name string, keys ...authz.Keys) (*pass, error) {
	g, err := s.open(ctx, tx.Rx, name, keys...)
	if err != nil {
		return nil, err
	}
	return s.fullPass(ctx, tx, g)
}

// checkName refuses what would make an ARN ambiguous.
func checkName(name string) error {
	if strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' || r == ':' }) {
		return invalid("A name can contain only printable ASCII characters other than the colon.")
	}
	return nil
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationError", format, args...)
}

func unsupported(what string) error { return invalid("%s is not supported by this cloud.", what) }

func faultOf(err error) *cloud.Fault {
	fault, _ := errors.AsType[*cloud.Fault](err)
	return fault
}

func unlessFault(err error) error {
	if faultOf(err) != nil {
		return nil
	}
	return err
}

// convert copies between wire types whose members have the same names.
func convert[To any](from any) (to To, err error) {
	b, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(b, &to)
	}
	return to, err
}

// assign applies an optional member of a request.
func assign[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

func assignSeconds(to *time.Duration, from *int64) {
	if from != nil {
		*to = time.Duration(*from) * time.Second
	}
}

func inSeconds(d time.Duration) *int64 { return new(int64(d / time.Second)) }

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(list, func(v T) bool { return v == item })
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// selects reports whether an optional list of a request includes a name.
func selects(names []string, name string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}
