package scaling

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	elbv2 "eucad/api/elbv2/wire"
	"eucad/api/query"
	lb "eucad/net/balancer"
	"eucad/store/module/elb"
)

const (
	maxExplained = 5                // failing members; more would only repeat the cause
	recent       = 30 * time.Minute // for which a replaced member casts doubt on its successors
)

// A Checker judges groups during one request.
type Checker struct {
	Sources
	r       *page.Request
	denials map[string]error // by an action that has been tried

	impaired     func() (map[string]string, error)
	targetGroups func() ([]elbv2.TargetGroup, error)
}

// NewChecker returns a Checker that reads as the request's user.
func (s Sources) NewChecker(r *page.Request) *Checker {
	return &Checker{s, r, map[string]error{},
		sync.OnceValues(func() (map[string]string, error) { return impairedInstances(r) }),
		sync.OnceValues(func() ([]elbv2.TargetGroup, error) {
			return page.Cached(r, "target groups", cache.Tables("elb_target_group"),
				func() ([]elbv2.TargetGroup, error) { return balancer.AllGroups(r) })
		})}
}

// Health says whether a group can launch and serve, and why not.
type Health struct {
	*Checker
	g *group

	refresh    *wire.InstanceRefresh
	refreshErr error
	targets    map[string][]target // by member

	working      int64 // the capacity that is in service and passes all checks
	unreachable  bool  // no requests reach it through one of the sources
	provisioning bool  // one of its load balancers
	noLaunch     bool
	unknown      error // why a part could not be read

	problems []ui.Value
	starting []ui.Value // members that fail their checks, but may still be booting
	failing  string     // the ID of one of either kind
}

// Examine judges a group, for its own page and for lists alike.
func (c *Checker) Examine(g *wire.AutoScalingGroup) *Health {
	h := &Health{Checker: c, g: g}
	h.refresh, h.refreshErr = latestRefresh(c.r, g)
	if id, version := TemplateOf(g); id != "" {
		why, err := page.Cached(c.r, "obstacle of "+id+" "+version, templateWatch,
			func() (string, error) { return obstacle(c.r, id, version) })
		if why != "" {
			h.cannotLaunch(why)
		}
		h.unknown = err
	}
	h.judge()
	return h
}

func (h *Health) problem(v ui.Value) {
	if !slices.ContainsFunc(h.problems, func(have ui.Value) bool { return have.Text == v.Text }) {
		h.problems = append(h.problems, v)
	}
}

func (h *Health) cannotLaunch(why string) {
	if !h.noLaunch {
		h.noLaunch, h.problems = true, slices.Insert(h.problems, 0, ui.Text("The group cannot launch instances. "+why))
	}
}

func (h *Health) judge() {
	g := h.g
	h.targets = map[string][]target{}
	for _, source := range slices.Concat(g.TargetGroupARNs, g.LoadBalancerNames) {
		if err := h.readTargets(source); err != nil {
			h.unknown = err
		}
	}
	var failing []wire.Instance
	var present int64
	var impaired []ui.Value
	for _, i := range g.Instances {
		weight, _ := strconv.ParseInt(query.Val(i.WeightedCapacity), 10, 64)
		if weight = max(weight, 1); *i.LifecycleState != "InService" {
			continue
		}
		present += weight
		why := h.impairment(*i.InstanceId)
		if why != "" && len(impaired) < maxExplained {
			impaired = append(impaired, ui.Link(*i.InstanceId+": "+why, ui.Resource(*i.InstanceId).URL))
		}
		switch targets := h.targets[*i.InstanceId]; {
		case *i.HealthStatus != "Healthy",
			slices.ContainsFunc(targets, func(t target) bool { return t.state != lb.Healthy && t.state != lb.Initial }):
			failing = append(failing, i)
		case why != "" && len(targets) == 0: // no health check shows that it serves all the same
		case !slices.ContainsFunc(targets, func(t target) bool { return t.state == lb.Initial }):
			h.working += weight
		}
	}
	h.problems = append(h.problems, impaired...)
	short := present < *g.DesiredCapacity || active(h.refresh)
	if short && slices.ContainsFunc(g.SuspendedProcesses,
		func(p wire.SuspendedProcess) bool { return *p.ProcessName == "Launch" }) {
		h.cannotLaunch("Its process Launch is suspended.")
	}
	if short || failing != nil {
		h.explain(failing, h.readActivities(short))
	}
}

// impairment returns why a member fails EC2's status checks, or "". The group itself waits before it reacts to those.
func (h *Health) impairment(id string) string {
	all, err := h.impaired()
	h.unknown = cmp.Or(h.unknown, err)
	return all[id]
}

// readActivities reports a failed launch if the group needs instances. It returns whether the group has recently
// replaced a member that failed its checks.
func (h *Health) readActivities(short bool) (replaced bool) {
	out, err := h.r.Call[wire.DescribeScalingActivitiesOutput](
		&wire.DescribeScalingActivitiesInput{AutoScalingGroupName: h.g.AutoScalingGroupName, MaxRecords: new(int64(20))})
	h.unknown = cmp.Or(h.unknown, err)
	since := h.r.Now().Add(-recent)
	if f := h.refresh; f != nil && f.StartTime.After(since) { // earlier members had another version
		since = *f.StartTime
	}
	for _, a := range out.Activities {
		launch := strings.HasPrefix(query.Val(a.Description), "Launching")
		if short && launch && a.EndTime != nil { // the latest attempt that has ended
			if short = false; *a.StatusCode != "Successful" && !a.StartTime.Before(since) {
				h.cannotLaunch(query.Val(a.StatusMessage))
			}
		}
		replaced = replaced || !launch && a.StartTime.After(since) && strings.Contains(*a.Cause, decide.TargetCheck)
	}
	return replaced
}

// explain says why members fail. Those in their grace period may be booting, unless their predecessors failed too.
func (h *Health) explain(failing []wire.Instance, replaced bool) {
	if len(failing) == 0 {
		return
	}
	launched := map[string]time.Time{}
	for id, i := range h.readInstances(failing) {
		launched[id] = *i.LaunchTime
	}
	grace := time.Duration(query.Val(h.g.HealthCheckGracePeriod)) * time.Second
	booting := func(i wire.Instance) bool {
		removed := func(t target) bool { return t.state == unregistered || t.state == elb.Draining }
		return !slices.ContainsFunc(h.targets[*i.InstanceId], removed) &&
			!replaced && *i.HealthStatus == "Healthy" && h.r.Now().Before(launched[*i.InstanceId].Add(grace))
	}
	for _, i := range failing {
		list := &h.problems
		if booting(i) {
			list = &h.starting
		}
		if len(*list) >= maxExplained {
			continue
		}
		why := []ui.Value{ui.Text("The group has found it unhealthy. Its activities say why.")}
		for _, t := range h.targets[*i.InstanceId] {
			if t.state != lb.Healthy && t.causes != nil {
				why = t.causes
			}
		}
		v := why[len(why)-1] // a block is more useful than the timeout that it causes
		if v.Text = *i.InstanceId + ": " + v.Text; i.LaunchTemplate != nil {
			v.Note = "Version " + *i.LaunchTemplate.Version
		}
		*list, h.failing = append(*list, v), cmp.Or(h.failing, *i.InstanceId)
	}
	if replaced {
		h.problem(ui.Text("The group has already replaced instances that failed their health checks."))
	}
}

// readInstances returns the first page of members as EC2 describes them, or none if it does not.
func (h *Health) readInstances(members []wire.Instance) map[string]*ec2.Instance {
	var ids []string
	for _, m := range members[:min(len(members), page.PageSize)] {
		ids = append(ids, *m.InstanceId)
	}
	found := map[string]*ec2.Instance{}
	if ids != nil {
		all, _ := lookup.Instances(h.r, ec2.DescribeInstancesInput{Filters: lookup.Only("instance-id", ids)})
		for n := range all {
			found[*all[n].InstanceId] = &all[n]
		}
	}
	return found
}
