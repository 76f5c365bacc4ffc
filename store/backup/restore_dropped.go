package backup

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/autoscaling"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
	"eucad/store/module/events"
	"eucad/store/module/route53"
	"eucad/store/module/sns"
)

// findDropped names the resources that only the replaced store has. They do not become orphans, so nothing else would
// tell the operator whose services stop.
func findDropped(ctx context.Context, rx store.Rx, replaced string) (all []string, _ error) {
	for _, find := range []finder{
		dropped(elb.LoadBalancers, func(lb elb.LoadBalancer) string { return lb.ARN }),
		dropped(route53.Zones, func(z route53.Zone) string {
			return "hosted zone " + z.Name + " of account " + z.AccountID
		}),
		dropped(acm.Certificates, func(c acm.Certificate) string { return c.ARN }),
		dropped(autoscaling.Groups, func(g autoscaling.Group) string { return g.ID }),
		dropped(cloudwatch.Alarms, func(a cloudwatch.Alarm) string { return a.ARN }),
		dropped(events.Rules, func(r events.Rule) string { return r.ARN }),
		dropped(sns.Topics, func(t sns.Topic) string { return t.ARN }),
		dropped(sns.Subscriptions, func(s sns.Subscription) string { return s.ARN }),
		dropped(dlm.Policies, describePolicy),
		droppedAWSNames,
	} {
		names, err := find(ctx, rx, replaced)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	return all, nil
}

// A finder is findDropped for one table.
type finder func(ctx context.Context, rx store.Rx, replaced string) ([]string, error)

// dropped returns a table's finder.
func dropped[T any](t *store.Table[T], describe func(T) string) finder {
	return func(ctx context.Context, rx store.Rx, replaced string) (names []string, _ error) {
		rows, _ := store.ReadReplacedRows(t, replaced) // it may well be missing or damaged
		for id, row := range rows {
			_, ok, err := t.Find(ctx, rx, id)
			if store.Unusable(err) {
				return nil, err
			}
			if !ok {
				names = append(names, describe(row))
			}
		}
		slices.Sort(names)
		return names, nil
	}
}

// droppedAWSNames finds the VPCs whose guests will send their requests to Amazon again.
func droppedAWSNames(ctx context.Context, rx store.Rx, replaced string) (names []string, _ error) {
	newer, _ := store.ReadReplacedRows(ec2.Vpcs, replaced)
	vpcs, err := ec2.Vpcs.All(ctx, rx)
	for _, v := range vpcs {
		if was := newer[v.ID].AWSNames; was.On() && was.Scope != v.AWSNames.Scope {
			names = append(names, "tag "+cloud.AWSNamesTag+"="+was.Scope+" on "+v.ID+" of account "+v.AccountID)
		}
	}
	return names, err
}
