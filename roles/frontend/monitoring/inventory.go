package monitoring

import (
	"context"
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

// An inventory is what runs in the cloud. Its instances and balancers are replaced, and never modified.
type inventory struct {
	instances []*instance
	lost      map[string]bool      // the nodes of those that are impaired
	volumes   map[string]time.Time // since when some of theirs are impaired
	balancers []*loadBalancer
	accounts  map[string]bool

	instancesRev, balancersRev uint64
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
	next.instancesRev = 1 + max(db.RevOf(ec2.KindInstance), db.RevOf(store.KindTag))
	next.balancersRev = 1 + max(db.RevOf(elb.KindLoadBalancer), db.RevOf(elb.KindNode), db.RevOf(elb.KindTargetGroup))
	err := db.Read(ctx, func(rx store.Rx) (err error) {
		if next.instancesRev != v.instancesRev {
			if next.instances, err = readInstances(ctx, rx); err != nil {
				return err
			}
		}
		if next.balancersRev != v.balancersRev {
			if next.balancers, err = readBalancers(ctx, rx); err != nil {
				return err
			}
		}
		var volumes []string
		for _, i := range next.instances {
			for _, m := range i.volumes {
				volumes = append(volumes, m.VolumeID)
			}
		}
		if volumes != nil {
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

var running = ec2.Instances.Where("state = 'running'")

// Running calls f for each running instance. Its group is "" if it has none, or is only in its warm pool.
func Running(ctx context.Context, rx store.Rx, f func(i *cloud.Instance, group string)) error {
	rows, err := ec2.Instances.Query(ctx, rx, running)
	groups, read := map[string]string{}, map[string]bool{}
	for n := range rows {
		i := &rows[n]
		if !read[i.AccountID] {
			read[i.AccountID] = true
			tags, err := rx.Tags(ctx, i.AccountID, "i-")
			if err != nil {
				return err
			}
			for _, t := range tags {
				if t.Key == groupTag {
					groups[t.ResourceID] = t.Value
				}
			}
		}
		if strings.HasPrefix(i.TargetState, "Warmed:") {
			delete(groups, i.ID)
		}
		f(i, groups[i.ID])
	}
	return err
}

func readInstances(ctx context.Context, rx store.Rx) (all []*instance, err error) {
	err = Running(ctx, rx, func(i *cloud.Instance, group string) {
		dimensions := []series.Dimension{{Name: "InstanceId", Value: i.ID}}
		if group != "" {
			dimensions = append(dimensions, series.Dimension{Name: "AutoScalingGroupName", Value: group})
		}
		if i.Monitoring {
			dimensions = append(dimensions, series.Dimension{Name: "ImageId", Value: i.ImageID},
				series.Dimension{Name: "InstanceType", Value: i.Type}, series.Dimension{})
		}
		all = append(all, &instance{id: i.ID, account: i.AccountID, node: i.Node, since: i.Since, volumes: i.Volumes,
			dimensions: dimensions, impaired: i.Impaired, unresponsive: i.Unresponsive(), statusSince: i.StatusSince})
	})
	return all, err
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
