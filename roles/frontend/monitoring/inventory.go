package monitoring

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
	"eucad/store/module/series"
)

// groupTag names the Auto Scaling group of an instance.
const groupTag = "aws:autoscaling:groupName"

// maxFollowed is the number of changed instances beyond which reading all of them is no more work.
const maxFollowed = 10_000

// An inventory is what runs in the cloud. Its instances and balancers are replaced, and never modified.
type inventory struct {
	instances []*instance
	lost      map[string]bool      // the nodes of those that are impaired
	volumes   map[string]time.Time // since when some of theirs are impaired
	balancers []*loadBalancer
	accounts  map[string]bool

	followed     uint64 // the revision of the store that instances are of; 0 before they are read
	balancersRev uint64
}

// An instance has what metrics need of a running one.
type instance struct {
	id, account, node string
	since             time.Time
	volumes           []cloud.Mapping
	dimensions        []series.Dimension // each makes a metric; its ID is first, and the zero one is the account's total

	impaired, unresponsive bool
	statusSince            time.Time
}

type loadBalancer struct {
	elb.LoadBalancer
	nodes  []elb.Node // that serve
	groups []string   // ARNs
}

// oldest returns since when something has been running, or the zero time if nothing is.
func (v *inventory) oldest() (t time.Time) {
	for _, i := range v.instances {
		if t.IsZero() || i.since.Before(t) {
			t = i.since
		}
	}
	for _, lb := range v.balancers {
		if t.IsZero() || lb.Created.Before(t) {
			t = lb.Created
		}
	}
	return t
}

// update reads the kinds of rows that have changed.
func (v *inventory) update(ctx context.Context, db *store.DB) error {
	next := *v
	next.balancersRev = 1 + max(db.RevOf(elb.KindLoadBalancer), db.RevOf(elb.KindNode), db.RevOf(elb.KindTargetGroup))
	err := db.Read(ctx, func(rx store.Rx) (err error) {
		if err := next.followInstances(ctx, rx); err != nil {
			return err
		}
		if next.balancersRev != v.balancersRev {
			if next.balancers, err = readBalancers(ctx, rx); err != nil {
				return err
			}
		}
		next.volumes = nil
		if some, err := ec2.AnyVolumeImpaired(ctx, rx); err != nil || !some {
			return err
		}
		volumes := make([]string, 0, len(next.instances))
		for _, i := range next.instances {
			for _, m := range i.volumes {
				volumes = append(volumes, m.VolumeID)
			}
		}
		if len(volumes) > 0 {
			next.volumes, err = ec2.ImpairedVolumes(ctx, rx, volumes)
		}
		return err
	})
	if err != nil {
		return err
	}
	next.accounts, next.lost = map[string]bool{}, map[string]bool{}
	for _, i := range next.instances {
		if next.accounts[i.account] = true; i.impaired {
			next.lost[i.node] = true
		}
	}
	for _, lb := range next.balancers {
		next.accounts[lb.AccountID] = true
	}
	*v = next
	return nil
}

// followInstances reads the instances that have changed, or all if those are too many or not known.
func (v *inventory) followInstances(ctx context.Context, rx store.Rx) error {
	rev, err := rx.Rev(ctx)
	if err != nil {
		return err
	}
	changed, err := changedInstances(ctx, rx, v.followed)
	var all []*instance
	add := func(i *cloud.Instance, group string) {
		if i.Service == nil { // nobody could read the metrics of a service guest
			all = append(all, newInstance(i, group))
		}
	}
	switch {
	case errors.Is(err, store.ErrTooOld):
		err = Running(ctx, rx, add)
	case len(changed) == 0:
		all = v.instances
	default:
		all = slices.DeleteFunc(slices.Clone(v.instances), func(i *instance) bool { return changed[i.id] })
		err = runningAmong(ctx, rx, slices.Sorted(maps.Keys(changed)), add)
	}
	v.instances, v.followed = all, rev
	return err
}

// changedInstances returns those whose rows or tags have changed since a revision, or store.ErrTooOld.
func changedInstances(ctx context.Context, rx store.Rx, since uint64) (map[string]bool, error) {
	const page = 4096
	changed := map[string]bool{}
	for since > 0 && len(changed) <= maxFollowed {
		changes, err := rx.Changes(ctx, since, page)
		if err != nil {
			return nil, err
		}
		for _, c := range changes {
			switch since = c.Rev; {
			case c.Kind == ec2.KindInstance, c.Kind == store.KindTag && cloud.ResourceType(c.ID) == "instance":
				changed[c.ID] = true
			case c.Kind == store.KindAccount && c.Is == store.Deleted: // with all rows at once
				return nil, store.ErrTooOld
			}
		}
		if len(changes) < page {
			return changed, nil
		}
	}
	return nil, store.ErrTooOld
}

// Running calls f for each running instance. Its group is "" if it has none, or is only in its warm pool.
func Running(ctx context.Context, rx store.Rx, f func(i *cloud.Instance, group string)) error {
	ids, err := ec2.RunningIDs(ctx, rx)
	if err != nil {
		return err
	}
	groups, read := map[string]string{}, map[string]bool{}
	return ec2.EachRunning(ctx, rx, ids, func(i *cloud.Instance) error {
		if !read[i.AccountID] {
			read[i.AccountID] = true
			if err := readGroups(ctx, rx, groups, i.AccountID); err != nil {
				return err
			}
		}
		f(i, groupOf(i, groups))
		return nil
	})
}

// runningAmong is Running for a few instances.
func runningAmong(ctx context.Context, rx store.Rx, ids []string, f func(i *cloud.Instance, group string)) error {
	if err := ec2.Preload(ctx, rx, ids); err != nil {
		return err
	}
	groups := map[string]string{}
	return ec2.EachRunning(ctx, rx, ids, func(i *cloud.Instance) error {
		err := readGroups(ctx, rx, groups, i.AccountID, i.ID)
		f(i, groupOf(i, groups))
		return err
	})
}

// readGroups adds the groups of some of an account's instances, or of all.
func readGroups(ctx context.Context, rx store.Rx, groups map[string]string, account string, ids ...string) error {
	tags, err := rx.Tags(ctx, account, "i-", ids...)
	for _, t := range tags {
		if t.Key == groupTag {
			groups[t.ResourceID] = t.Value
		}
	}
	return err
}

func groupOf(i *cloud.Instance, groups map[string]string) string {
	if strings.HasPrefix(i.TargetState, "Warmed:") {
		return ""
	}
	return groups[i.ID]
}

func newInstance(i *cloud.Instance, group string) *instance {
	dimensions := []series.Dimension{{Name: "InstanceId", Value: i.ID}}
	if group != "" {
		dimensions = append(dimensions, series.Dimension{Name: "AutoScalingGroupName", Value: group})
	}
	if i.Monitoring {
		dimensions = append(dimensions, series.Dimension{Name: "ImageId", Value: i.ImageID},
			series.Dimension{Name: "InstanceType", Value: i.Type}, series.Dimension{})
	}
	return &instance{id: i.ID, account: i.AccountID, node: i.Node, since: i.Since, volumes: i.Volumes,
		dimensions: dimensions, impaired: i.Impaired, unresponsive: i.Unresponsive(), statusSince: i.StatusSince}
}

func readBalancers(ctx context.Context, rx store.Rx) (all []*loadBalancer, _ error) {
	rows, err := elb.LoadBalancers.All(ctx, rx)
	for _, row := range rows {
		lb := &loadBalancer{LoadBalancer: row}
		nodes, err := elb.NodesOf(ctx, rx, lb.ARN)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			if n.Serves() {
				lb.nodes = append(lb.nodes, n)
			}
		}
		groups, err := elb.GroupsOf(ctx, rx, lb.ARN)
		if err != nil {
			return nil, err
		}
		for _, g := range groups {
			lb.groups = append(lb.groups, g.ARN)
		}
		all = append(all, lb)
	}
	return all, err
}
