package cloudwatch

import (
	"context"
	"slices"
	"strings"
	"time"

	"eucad/api/authz"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/deletion"
	ec2store "eucad/store/module/ec2"
)

const (
	instanceActionTime = 15 * time.Minute // after this, the state that asked for the action may be long gone
	recoveryTime       = 5 * time.Minute  // for guests to boot after an outage, and for their metrics to arrive
)

// instanceVerb returns what an EC2 action does, or "" if the ARN is not of one.
func instanceVerb(action string) string {
	a := arn.Parse(action)
	for _, name := range []string{"Stop", "Terminate", "Reboot", "Recover"} {
		if verb := strings.ToLower(name); a.Service == "automate" && a.Account == "ec2" && a.Resource == verb ||
			a.Service == "swf" && a.Resource == "action/actions/AWS_EC2.InstanceId."+name+"/1.0" {
			return verb
		}
	}
	return ""
}

// An operation is what an EC2 action does to which instance.
type operation struct{ verb, instance string }

func operationsOf(c *cloudwatch.Config) (all []operation) {
	for _, arn := range c.AllActions() {
		if o := (operation{instanceVerb(arn), c.Metric.InstanceID()}); o.verb != "" && !slices.Contains(all, o) {
			all = append(all, o)
		}
	}
	return all
}

// callEC2 treats a recovery as a reboot, which serves to authorize it.
func (s *alarmServer) callEC2(ctx context.Context, o operation, key string) (err error) {
	switch ids := []string{o.instance}; o.verb {
	case "stop":
		_, err = service.Call[ec2.StopInstancesOutput](ctx, s.Client, &ec2.StopInstancesInput{InstanceIds: ids}, key)
	case "terminate":
		in := &ec2.TerminateInstancesInput{InstanceIds: ids}
		_, err = service.Call[ec2.TerminateInstancesOutput](ctx, s.Client, in, key)
	default:
		_, err = service.Call[ec2.RebootInstancesOutput](ctx, s.Client, &ec2.RebootInstancesInput{InstanceIds: ids}, key)
	}
	return err
}

// authorizedCodes are the results of a dry run that EC2 returns only to an authorized caller.
var authorizedCodes = []string{"DryRunOperation", "IncorrectInstanceState", "IncorrectState", "OperationNotPermitted",
	"UnsupportedOperation", "InvalidInstanceID.NotFound"}

// authorizeOperations checks with dry runs that the caller could do directly what an alarm would do. AWS does not,
// and so lets anyone who may edit alarms terminate any instance.
func (s *alarmServer) authorizeOperations(ctx context.Context, all ...operation) error {
	if !authz.Restricted(ctx) {
		return nil
	}
	call := cloud.CallFrom(ctx)
	call.DryRun = true
	for _, o := range all {
		if err := s.callEC2(cloud.WithCall(ctx, call), o, ""); !slices.Contains(authorizedCodes, cloud.FaultCode(err)) {
			return err
		}
	}
	return nil
}

// An approval says that the caller may set off the EC2 actions that some alarms had just before the transaction.
type approval struct {
	names      []string
	operations []operation
}

func (s *alarmServer) approve(ctx context.Context, names ...string) (*approval, error) {
	p := &approval{names: names}
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		return s.each(ctx, rx, names, func(a *cloudwatch.Alarm) error {
			p.operations = append(p.operations, operationsOf(&a.Config)...)
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return p, s.authorizeOperations(ctx, p.operations...)
}

func (p *approval) check(a *cloudwatch.Alarm) error {
	for _, o := range operationsOf(&a.Config) {
		if !slices.Contains(p.operations, o) {
			return cloud.Faultf("ConcurrentModificationException", "The alarm %s has just changed. Try again.", a.Name)
		}
	}
	return nil
}

// actionController runs the stored EC2 actions.
func (s *alarmServer) actionController() service.Controller {
	return service.Controller{Name: "alarm actions", On: []store.Kind{cloudwatch.KindAction},
		Due: cloudwatch.InstanceActionsDue, Step: s.stepAction, Suspended: service.Continue, InDoubt: service.Continue}
}

// stepAction keeps the order of an instance's actions, also when an earlier one must be retried.
func (s *alarmServer) stepAction(ctx context.Context, item store.Due) error {
	var a cloudwatch.InstanceAction
	var pending, overtakes bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if a, pending, err = cloudwatch.InstanceActions.Find(ctx, rx, item.ID); pending {
			overtakes, err = a.Overtakes(ctx, rx)
		}
		return err
	})
	if err != nil || !pending || overtakes {
		return err
	}
	return s.runInstanceAction(ctx, &a)
}

// runInstanceAction returns an error if the action must be retried.
func (s *alarmServer) runInstanceAction(ctx context.Context, a *cloudwatch.InstanceAction) error {
	o := operation{instanceVerb(a.ARN), a.InstanceID}
	var acting context.Context
	result := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		acting, err = s.actFor(ctx, rx, a)
		return err
	})
	if result == nil && o.verb == "recover" {
		result = s.authorizeOperations(acting, o)
	} else if result == nil {
		result = s.callEC2(acting, o, a.ID)
	}
	return s.DB.Write(ctx, func(tx store.Tx) error {
		if _, pending, err := cloudwatch.InstanceActions.Find(ctx, tx, a.ID); !pending { // the account is gone
			return err
		}
		if result == nil && o.verb == "recover" {
			result = recoverInstance(ctx, tx, a)
		}
		if code := cloud.FaultCode(result); result != nil &&
			(code == "" || code == cloud.TooManyCalls || code == cloud.Unavailable || store.Unusable(result)) {
			return result
		}
		if err := cloudwatch.InstanceActions.Delete(ctx, tx, *a); err != nil {
			return err
		}
		return recordResult(ctx, tx, a.Alarm, a.ARN, a.Created, result)
	})
}

// actFor returns the context of an action, which the account's current policy and revocations limit, or the
// Fault that says why the action must not run.
func (s *alarmServer) actFor(ctx context.Context, rx store.Rx, a *cloudwatch.InstanceAction) (context.Context, error) {
	restored, err := rx.RestoredAt(ctx)
	if err != nil {
		return nil, err
	}
	if a.Created.Before(restored) || rx.Now().Sub(a.Created) > instanceActionTime {
		return nil, cloudwatch.Invalid("The action was abandoned without a result, after an outage or a restore.")
	}
	if err := rx.CheckAccountActive(ctx, a.Alarm.AccountID); err != nil {
		return nil, err
	}
	if err := checkDoubt(ctx, rx, a); err != nil {
		return nil, err
	}
	root, err := s.Directory.Load(ctx, rx, a.Alarm.AccountID, nil)
	if err != nil {
		return nil, err
	}
	caller := authz.NewBackgroundCaller(root, "cloudwatch", s.Site.Region, a.Origin, rx.Now())
	return service.AsRequester(ctx, rx, caller, a.Origin)
}

func recoverInstance(ctx context.Context, tx store.Tx, a *cloudwatch.InstanceAction) error {
	i, err := ec2store.Instances.Get(ctx, tx, a.Alarm.AccountID, a.InstanceID)
	if err != nil {
		return err
	}
	return ec2store.RecoverInstance(ctx, tx, i)
}

// checkDoubt refuses an action that the cloud's own mishap may have set off. A stop counts too, because a group
// replaces a stopped member.
func checkDoubt(ctx context.Context, rx store.Rx, a *cloudwatch.InstanceAction) error {
	i, _, err := ec2store.Instances.Find(ctx, rx, a.InstanceID)
	if err != nil || i.AccountID != a.Alarm.AccountID || instanceVerb(a.ARN) == "recover" {
		return err
	}
	if err := deletion.CheckInstance(ctx, rx, &i); err != nil {
		return err
	}
	c, err := deletion.ClockOf(ctx, rx, deletion.Scope{Zone: i.Zone})
	if err == nil && c.Interrupted(a.Created.Add(-recoveryTime)) {
		return cloudwatch.Invalid("The action was skipped, because an outage or maintenance has only just ended.")
	}
	return err
}
