package admin

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// A BalancerExplanation says why a load balancer cannot serve, and why its targets are unhealthy. That of a target
// group has only its targets, and no load balancer if none uses it.
type BalancerExplanation struct {
	Balancer string         `json:"balancer,omitempty"`
	Account  string         `json:"account"`
	State    elb.State      `json:"state,omitempty"`
	Reason   string         `json:"reason,omitempty"`
	Health   elb.Verdict    `json:"health,omitempty"`
	Problems []elb.Problem  `json:"problems,omitempty"`
	DNSName  string         `json:"dns_name,omitempty"`
	Addrs    []netip.Addr   `json:"addresses,omitempty"` // that DNS gives now
	Nodes    []BalancerNode `json:"nodes,omitempty"`
	Targets  []Target       `json:"targets,omitempty"`
}

// A BalancerNode is a load balancer in one zone.
type BalancerNode struct {
	ID        string     `json:"id"`
	Zone      string     `json:"zone"`
	Host      string     `json:"host,omitempty"`
	PrivateIP netip.Addr `json:"private_ip"`
	State     string     `json:"state"`
	Since     time.Time  `json:"since"`
	Error     string     `json:"error,omitempty"`
	Waits     string     `json:"waits,omitempty"`
}

// A Target is a registration with a target group or a Classic Load Balancer.
type Target struct {
	Group       string         `json:"group"`
	ID          string         `json:"id"` // of an instance, or an address
	Port        uint16         `json:"port,omitempty"`
	State       balancer.State `json:"state"`
	Reason      string         `json:"reason,omitempty"`
	Description string         `json:"description,omitempty"`
	Drained     time.Time      `json:"drained,omitzero"` // when draining ends
	Checks      []elb.Check    `json:"checks,omitempty"`
}

// explainBalancer answers GET /balancers/explain?name=. The name may be that of a target group, or an ARN.
func (s *Server) explainBalancer(r *http.Request) (e BalancerExplanation, err error) {
	ctx, name := r.Context(), r.FormValue("name")
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		arns, err := elb.ARNsNamed(ctx, rx, name)
		switch {
		case err != nil:
			return err
		case len(arns) == 0:
			return cloud.Faultf(cloud.NoSuchEntity, "There is no load balancer or target group %q, and that is not the ID "+
				"of an instance, a volume or a request.", cloud.Clip(name))
		case len(arns) > 1:
			return cloud.Faultf("InvalidParameterValue", "The name is ambiguous. Use one of: %s", strings.Join(arns, " "))
		}
		return e.read(ctx, rx, arns[0])
	})
	return e, err
}

func (e *BalancerExplanation) read(ctx context.Context, rx store.Rx, arn string) error {
	groups, err := elb.RowsOfBalancer(ctx, rx, elb.KindTargetGroup, arn)
	if err != nil {
		return err
	}
	if e.Targets, err = explainTargets(ctx, rx, append(groups, arn)); err != nil {
		return err
	}
	if g, ok, err := elb.TargetGroups.Find(ctx, rx, arn); err != nil {
		return err
	} else if ok {
		e.Account, arn = g.AccountID, g.Balancer
	}
	lb, ok, err := elb.LoadBalancers.Find(ctx, rx, arn)
	if !ok {
		return err
	}
	report, err := elb.Examine(ctx, rx, arn)
	if err != nil {
		return err
	}
	e.Balancer, e.Account, e.State, e.Reason = arn, lb.AccountID, lb.State, lb.Reason
	e.DNSName, e.Addrs, e.Health, e.Problems = lb.DNSName, report.Addrs, report.Verdict, report.Problems
	nodes, err := elb.NodesOf(ctx, rx, arn)
	for _, n := range nodes {
		e.Nodes = append(e.Nodes, BalancerNode{ID: n.ID, Zone: n.Zone, Host: n.Host, PrivateIP: n.PrivateIP,
			State: n.State(), Since: n.Since, Error: n.Err, Waits: n.Waits})
	}
	slices.SortStableFunc(e.Nodes, func(a, b BalancerNode) int { return strings.Compare(a.Zone, b.Zone) })
	return err
}

// explainTargets returns the targets of groups, or those of them that have one of the names.
func explainTargets(ctx context.Context, rx store.Rx, groups []string, names ...string) (targets []Target, err error) {
	slices.Sort(groups)
	for _, arn := range slices.Compact(groups) {
		all, err := elb.Diagnose(ctx, rx, arn, names...)
		if err != nil {
			return nil, err
		}
		for _, d := range all {
			targets = append(targets, Target{Group: arn, ID: d.Name(), Port: d.Port, State: d.State, Reason: d.Reason,
				Description: d.Description, Drained: d.Drained, Checks: d.Checks})
		}
	}
	return targets, nil
}

// explainRegistrations returns the targets that name an instance, or one of its addresses in its VPC.
func explainRegistrations(ctx context.Context, rx store.Rx, instance string) ([]Target, error) {
	interfaces, err := ec2.InterfacesOfInstance(ctx, rx, instance)
	if err != nil {
		return nil, err
	}
	names := []string{instance}
	for _, n := range interfaces {
		for _, a := range n.Addrs() {
			names = append(names, a.String())
		}
	}
	var groups []string
	for _, name := range names {
		targets, err := elb.TargetsNamed(ctx, rx, name)
		if err != nil {
			return nil, err
		}
		for _, t := range targets {
			if g, _, err := elb.TargetGroups.Find(ctx, rx, t.Group); err != nil {
				return nil, err
			} else if name == instance || g.VpcID == interfaces[0].VpcID {
				groups = append(groups, t.Group)
			}
		}
	}
	return explainTargets(ctx, rx, groups, names...)
}
