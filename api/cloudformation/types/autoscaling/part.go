package autoscaling

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
)

// getPart returns the Get of something that belongs to a group. member takes the physical ID.
func getPart(action, member, path string) func(context.Context, *step) (values, error) {
	return func(ctx context.Context, s *step) (values, error) {
		in := values{groupName: s.New[groupName]}
		if member != "" {
			in[member] = s.ID
		}
		out, err := s.Read(ctx, action, in)
		return out.Map(path), unlessMissing(err)
	}
}

// deletePart returns the Delete of something that belongs to a group, and may have gone with it.
func deletePart(action, member string) resource.Operation {
	return resource.Operation{Do: func(ctx context.Context, s *step) error {
		return unlessMissing(s.Do(ctx, action, values{groupName: s.New[groupName], member: s.ID}))
	}}
}

func policyType() *resource.Type {
	put := resource.Operation{Action: "autoscaling:PutScalingPolicy", Properties: "*",
		Prepare: func(_ context.Context, s *step, in values) error {
			in["PolicyName"] = resource.GenerateName(s, 255)
			// Each has an effect on only some types of policies, but the CDK sets both on any.
			if cmp.Or(in.String("PolicyType"), "SimpleScaling") == "SimpleScaling" {
				delete(in, "EstimatedInstanceWarmup")
			} else {
				delete(in, "Cooldown")
			}
			return nil
		}}
	return &resource.Type{
		Create: put, ID: "PolicyARN", Setters: []resource.Operation{put},
		Delete:     deletePart("autoscaling:DeletePolicy", "PolicyName"),
		Get:        getPart("autoscaling:DescribePolicies", "PolicyNames", "ScalingPolicies.0"),
		Attributes: map[string]string{"Arn": "ID", "PolicyName": "PolicyName"},
		Refused:    "PredictiveScalingConfiguration",
		Check: func(p values) []resource.Problem {
			return p.Only("PolicyType", "SimpleScaling StepScaling TargetTrackingScaling")
		},
	}
}

func scheduledType() *resource.Type {
	const action = "autoscaling:PutScheduledUpdateGroupAction"
	remove := deletePart("autoscaling:DeleteScheduledAction", "ScheduledActionName")
	put := resource.Operation{Coded: groupName + " DesiredCapacity EndTime MaxSize MinSize Recurrence StartTime TimeZone",
		Do: func(ctx context.Context, s *step) error {
			past := func(property string) bool {
				t, err := time.Parse(time.RFC3339, s.New.String(property))
				return err == nil && t.Before(s.Started)
			}
			name, in, recurs := resource.GenerateName(s, 255), maps.Clone(s.New), s.New.Has("Recurrence")
			switch in["ScheduledActionName"] = name; {
			case s.Rollback && s.ID != "" && (past("EndTime") || past("StartTime") && !recurs): // it would be gone by now
				return remove.Do(ctx, s)
			case s.Old != nil && recurs && past("StartTime"): // it has begun
				delete(in, "StartTime")
			}
			err := s.Do(ctx, action, in)
			if err == nil {
				s.ID = name
			}
			return err
		}}
	return &resource.Type{
		Create: put, Setters: []resource.Operation{put}, Delete: remove,
		Get: getPart("autoscaling:DescribeScheduledActions", "ScheduledActionNames", "ScheduledUpdateGroupActions.0"),
		Actual: func(ctx context.Context, s *step, item values) error {
			err := resource.Complete(ctx, s, item)
			if item.Has("Recurrence") {
				delete(item, "StartTime") // it is the next run
			}
			return err
		},
		Attributes: map[string]string{"ScheduledActionName": "ID"},
	}
}

const hookProperties = "DefaultResult HeartbeatTimeout LifecycleTransition NotificationMetadata " +
	"NotificationTargetARN RoleARN"

func hookType() *resource.Type {
	return &resource.Type{
		Name: "LifecycleHookName", MaxName: 255, ID: "$LifecycleHookName", Overwrites: true, SharedName: true,
		Create: resource.Operation{Action: "autoscaling:PutLifecycleHook"},
		Setters: []resource.Operation{{Coded: hookProperties, Do: func(ctx context.Context, s *step) error {
			return putHook(ctx, s, s.New.String(groupName), s.Old, s.New)
		}}},
		Delete: deletePart("autoscaling:DeleteLifecycleHook", "LifecycleHookName"),
		Get:    getPart("autoscaling:DescribeLifecycleHooks", "LifecycleHookNames", "LifecycleHooks.0"),
		Actual: resource.Complete,
		Check:  func(p values) []resource.Problem { return p.Unless("NotificationTargetARN", isTarget) },
	}
}

func isTarget(arn string) bool {
	return strings.HasPrefix(arn, "arn:aws:sqs:") || strings.HasPrefix(arn, "arn:aws:sns:")
}

// putHook changes a hook from old, which is nil for a new one.
func putHook(ctx context.Context, s *step, group string, old, next values) error {
	if old.Has("NotificationMetadata") && !next.Has("NotificationMetadata") { // the API cannot remove it
		if err := deleteHook(ctx, s, group, old); err != nil {
			return err
		}
	}
	in := values{groupName: group, "DefaultResult": "ABANDON", "HeartbeatTimeout": 3600, "NotificationTargetARN": ""}
	maps.Copy(in, next)
	return s.Do(ctx, "autoscaling:PutLifecycleHook", in)
}

func deleteHook(ctx context.Context, s *step, group string, hook values) error {
	return unlessMissing(s.Do(ctx, "autoscaling:DeleteLifecycleHook",
		values{groupName: group, "LifecycleHookName": hook["LifecycleHookName"]}))
}

// setHooks applies a group's own list of hooks.
func setHooks(ctx context.Context, s *step) error {
	old, next := s.Old.Maps(hookList), s.New.Maps(hookList)
	for _, hook := range old {
		if findHook(next, hook) == nil {
			if err := deleteHook(ctx, s, s.ID, hook); err != nil {
				return err
			}
		}
	}
	for _, hook := range next {
		if was := findHook(old, hook); !resource.Equal(was, hook) {
			if err := putHook(ctx, s, s.ID, was, hook); err != nil {
				return err
			}
		}
	}
	return nil
}

// findHook returns the hook that has the name of another, or nil.
func findHook(hooks []values, like values) values {
	name := like.String("LifecycleHookName")
	if i := slices.IndexFunc(hooks, func(h values) bool { return h.String("LifecycleHookName") == name }); i >= 0 {
		return hooks[i]
	}
	return nil
}

func warmPoolType() *resource.Type {
	const action, reuse = "autoscaling:PutWarmPool", "InstanceReusePolicy.ReuseOnScaleIn"
	return &resource.Type{
		Create: resource.Operation{Action: action}, ID: "$" + groupName, Overwrites: true,
		Setters: []resource.Operation{{Action: action, Properties: "*", Defaults: values{"MinSize": 0,
			"MaxGroupPreparedCapacity": -1, "PoolState": "Stopped"},
			Prepare: func(_ context.Context, s *step, in values) error {
				if s.Old.Has(reuse) && !in.Has(reuse) {
					in.Set(reuse, false)
				}
				return nil
			}}},
		Delete: resource.Operation{Do: deleteWarmPool}, AwaitDeletion: true,
		Get: getPart("autoscaling:DescribeWarmPool", "", "WarmPoolConfiguration"),
	}
}

func deleteWarmPool(ctx context.Context, s *step) error {
	return unlessMissing(s.Do(ctx, "autoscaling:DeleteWarmPool", values{groupName: s.ID, "ForceDelete": true}))
}
