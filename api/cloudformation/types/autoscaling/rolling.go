package autoscaling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
)

const (
	rollingPolicy = "AutoScalingRollingUpdate"

	// healthLimit is added to the grace period. A Classic Load Balancer's default check needs five minutes.
	healthLimit = 10 * time.Minute
)

// A policy is an AutoScalingRollingUpdate.
type policy struct {
	on, signals                     bool
	batch, keep, active, successful int
	pause                           time.Duration
	pauseText                       string
	suspend                         []string
}

func parsePolicy(update values) (p policy, err error) {
	v := update.Map(rollingPolicy)
	number := func(name string, otherwise, least, most int) int {
		if !v.Has(name) {
			return otherwise
		}
		n := v.Int(name, -1)
		if n < least || n > most {
			err = resource.Failf("%s must be a whole number from %d to %d.", name, least, most)
		}
		return n
	}
	const many = 1 << 20
	p = policy{on: v != nil, signals: v.Bool("WaitOnResourceSignals"), suspend: v.Strings("SuspendProcesses"),
		batch: number("MaxBatchSize", 1, 1, many), keep: number("MinInstancesInService", 0, 0, many),
		active:     number("MinActiveInstancesPercent", 100, 0, 100),
		successful: number("MinSuccessfulInstancesPercent", 100, 0, 100), pauseText: "PT0S"}
	if p.signals {
		p.pauseText = "PT5M"
	}
	p.pauseText = cmp.Or(v.String("PauseTime"), p.pauseText)
	var bad error
	if p.pause, bad = (values{"PauseTime": p.pauseText}).Duration("PauseTime", 0); bad != nil || p.pause > time.Hour {
		err = resource.Failf("PauseTime must be an ISO 8601 duration of at most one hour, such as PT5M.")
	}
	return p, err
}

// A plan is what an update decides before it changes the group.
type plan struct {
	restoration
	SetDesired bool

	// The rest is set only for a rolling update.
	Obsolete    int      // members to replace
	Limit       int      // of terminations, in case new instances are obsolete too
	Temporary   int      // the minimum size and the desired capacity meanwhile
	Batch, Keep int      // the policy's, fitted to the group
	Existing    []string // members that owe no signal
	Sources     []string // at which new instances must be healthy
}

// A rollout is one run of a group's update.
type rollout struct {
	*step
	plan
	policy policy

	versions map[string]values // launch templates' data, by ID and version

	added, lastAdded []string // in all finished batches, and in the current one
	failed           []string // those of added whose failure the policy tolerates
	terminated       int
}

func (r *rollout) newPlan(ctx context.Context) (p plan, err error) {
	g, err := requireGroup(ctx, r.step)
	if err != nil {
		return p, err
	}
	if p.restoration, p.SetDesired, err = targetSizes(r.step, g); err != nil || !r.policy.on || p.Sizes.Desired == 0 {
		return p, err
	}
	members, err := r.compare(ctx, g)
	weight := 1
	for _, m := range members {
		if weight, p.Existing = max(weight, m.weight), append(p.Existing, m.id); m.obsolete {
			p.Obsolete++
		}
	}
	z := p.Sizes
	switch {
	case err != nil || p.Obsolete == 0:
		return p, err
	case r.policy.keep >= z.Max && !r.Rollback:
		return p, resource.Failf("MinInstancesInService (%d) must be less than the autoscaling group's MaxSize (%d)",
			r.policy.keep, z.Max)
	case isSuspended(g, "Launch") || slices.Contains(r.policy.suspend, "Launch"):
		return p, resource.Failf("A rolling update cannot replace instances while the Launch process is suspended.")
	}
	count := (z.Desired + weight - 1) / weight
	p.Batch, p.Keep = min(r.policy.batch, p.Obsolete, count), min(r.policy.keep, count, z.Max-1)
	p.Temporary = z.Desired + max(0, p.Keep+p.Batch-count)*weight
	if r.Rollback { // scaling in now could take the instances that work, rather than the obsolete ones
		p.Temporary = max(p.Temporary, sizesOf(g).Desired)
	}
	p.Temporary, p.Limit = min(p.Temporary, z.Max), 2*(len(members)+g.Int("WarmPoolSize", 0))
	for _, process := range r.policy.suspend {
		if !isSuspended(g, process) {
			p.Suspended = append(p.Suspended, process)
		}
	}
	p.Sources, err = servedSources(ctx, r.step, g, members)
	return p, err
}

// run replaces the obsolete members of a group that has its new settings and its temporary size.
func (r *rollout) run(ctx context.Context) error {
	r.Attributes[restoreAttribute] = resource.JSON(r.restoration)
	type outcome struct {
		Failure  string
		Suspects []string
	}
	o, err := resource.Remember(r.step, "outcome", func() (outcome, error) {
		err := r.roll(ctx)
		if isFailure(err) {
			return outcome{resource.Describe(err), r.lastAdded}, nil
		}
		return outcome{}, err
	})
	if err != nil {
		return err
	}
	if err = r.restore(ctx, o.Suspects); o.Failure != "" && (err == nil || isFailure(err)) {
		return resource.Failf("%s", o.Failure)
	}
	return err
}

func (r *rollout) roll(ctx context.Context) error {
	text := fmt.Sprintf("Rolling update initiated. Terminating %d obsolete instance(s) in batches of %d", r.Obsolete,
		r.Batch)
	if r.Keep > 0 {
		text += fmt.Sprintf(", while keeping at least %d instance(s) in service", r.Keep)
	}
	if r.policy.signals {
		text += ". Waiting on resource signals with a timeout of "
	} else {
		text += ". Pausing for "
	}
	r.Report("%s%s when new instances are added to the autoscaling group.", text, r.policy.pauseText)
	r.Report("Temporarily setting autoscaling group MinSize and DesiredCapacity to %d.", r.Temporary)
	if len(r.Suspended) > 0 {
		if err := r.Do(ctx, "autoscaling:SuspendProcesses",
			values{groupName: r.ID, "ScalingProcesses": r.Suspended}); err != nil {
			return err
		}
	}
	for n := 0; ; n++ {
		b, err := resource.Remember(r.step, "batch "+strconv.Itoa(n), func() (batch, error) { return r.runBatch(ctx) })
		if err != nil || b.Terminated == 0 {
			return err
		}
		r.added, r.failed = append(r.added, b.Added...), append(r.failed, b.Failed...)
		if r.terminated, r.lastAdded = r.terminated+b.Terminated, nil; r.terminated > r.Limit {
			return resource.Failf("The group keeps launching instances that do not match the template.")
		}
	}
}

// A batch awaits the instances that the previous one caused, and then terminates obsolete ones.
type batch struct {
	Added, Failed []string
	Terminated    int
}

func (r *rollout) runBatch(ctx context.Context) (b batch, err error) {
	if b.Added, err = resource.Remember(r.step, "added", func() ([]string, error) { return r.awaitNew(ctx) }); err != nil {
		return b, err
	}
	if r.lastAdded = b.Added; len(b.Added) > 0 {
		b.Failed, err = resource.Remember(r.step, "failed", func() ([]string, error) { return r.verify(ctx, b.Added) })
		if err != nil {
			return b, err
		}
	}
	victims, err := resource.Remember(r.step, "victims", func() ([]victim, error) { return r.choose(ctx, b.Failed) })
	if err != nil || len(victims) == 0 {
		return b, err
	}
	var ids []string
	replacements := 0
	for _, v := range victims {
		if ids = append(ids, v.ID); !v.Surplus {
			replacements++
		}
	}
	list := strings.Join(ids, ",")
	r.Report("Terminating instance(s) [%s]; replacing with %d new instance(s).", list, replacements)
	if err := r.terminate(ctx, victims); err != nil {
		return b, err
	}
	g, err := requireGroup(ctx, r.step)
	if err != nil {
		return b, err
	}
	isVictim := func(i values) bool { return slices.Contains(ids, i.String("InstanceId")) }
	if slices.ContainsFunc(g.Maps("Instances"), isVictim) {
		return b, await(r.step, "termination", terminationLimit, "The instance(s) ["+list+"] were not terminated")
	}
	b.Terminated = len(ids)
	r.Report("Successfully terminated instance(s) [%s] (Progress %d%%).", list,
		min(100, 100*(r.terminated+len(ids))/r.Obsolete))
	return b, nil
}

// look returns the group and its members as they are now.
func (r *rollout) look(ctx context.Context) (values, []member, error) {
	g, err := requireGroup(ctx, r.step)
	if err != nil {
		return nil, nil, err
	}
	members, err := r.compare(ctx, g)
	return g, members, err
}

// awaitNew waits for the group's capacity, and returns the members that have not been verified yet.
func (r *rollout) awaitNew(ctx context.Context) (ids []string, _ error) {
	g, members, err := r.look(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.inService && !m.obsolete && !slices.Contains(r.Existing, m.id) && !slices.Contains(r.added, m.id) {
			ids = append(ids, m.id)
		}
	}
	return ids, awaitCapacity(ctx, r.step, g, members, r.policy.active)
}

// verify waits for new instances' signals, or pauses, and then for their health checks. It returns those that failed,
// if the policy tolerates so many.
func (r *rollout) verify(ctx context.Context, ids []string) ([]string, error) {
	total := max(r.Obsolete, len(r.added)+len(ids))
	tolerated := total - share(total, r.policy.successful) - len(r.failed)
	failed, err := resource.Remember(r.step, "signals", func() ([]string, error) {
		return r.awaitSignals(ctx, ids, tolerated)
	})
	switch {
	case err != nil:
		return nil, err
	case len(failed) > tolerated:
		return nil, resource.Failf("Received %d FAILURE signal(s) out of %d. Unable to satisfy %d%% "+
			"MinSuccessfulInstancesPercent requirement", len(r.failed)+len(failed), total, r.policy.successful)
	case len(r.Sources) == 0:
		return failed, nil
	}

	// AWS goes on here, and so can terminate the last instance that serves.
	g, err := requireGroup(ctx, r.step)
	if err != nil {
		return nil, err
	}
	serving, err := r.serving(ctx)
	if err != nil {
		return nil, err
	}
	members, waiting := membersOf(g), 0
	var unhealthy []string
	for _, id := range ids {
		i := slices.IndexFunc(members, func(m member) bool { return m.id == id })
		if slices.Contains(failed, id) || i >= 0 && serving(members[i]) {
			continue
		}
		if unhealthy = append(unhealthy, id); i >= 0 { // otherwise the group has given up on it
			waiting++
		}
	}
	deadline := r.Since("health").Add(healthLimit + time.Duration(g.Int("HealthCheckGracePeriod", 0))*time.Second)
	if waiting > 0 && r.Now.Before(deadline) && len(failed)+len(unhealthy)-waiting <= tolerated {
		r.Report("Waiting for instance(s) [%s] to pass the load balancer's health checks.", strings.Join(ids, ","))
		return nil, resource.WaitUntil(deadline, "new instances are not healthy yet")
	}
	if failed = append(failed, unhealthy...); len(failed) > tolerated {
		return nil, resource.Failf("The new instance(s) [%s] did not pass the load balancer's health checks.",
			strings.Join(unhealthy, ","))
	}
	return failed, nil
}

// awaitSignals returns the instances that have not signalled success. It stops waiting if there are too many.
func (r *rollout) awaitSignals(ctx context.Context, ids []string, tolerated int) (failed []string, _ error) {
	const added = "New instance(s) added to autoscaling group - "
	deadline := r.Since("pause").Add(r.policy.pause)
	if !r.policy.signals {
		if !r.Now.Before(deadline) {
			return nil, nil
		}
		r.Report(added+"Pausing for %s.", r.policy.pauseText)
		return nil, resource.WaitUntil(deadline, "the rolling update is pausing")
	}
	r.Report(added+"Waiting on %d resource signal(s) with a timeout of %s.", len(ids), r.policy.pauseText)
	signals, err := r.Host.Signals(ctx)
	if err != nil {
		return nil, err
	}
	var silent []string
	for _, id := range ids {
		if i := slices.IndexFunc(signals, func(s resource.Signal) bool { return s.UniqueID == id }); i < 0 {
			silent = append(silent, id)
		} else if !signals[i].Success {
			failed = append(failed, id)
		}
	}
	switch {
	case len(silent) == 0 || len(failed) > tolerated:
		return failed, nil
	case r.Now.Before(deadline):
		return nil, resource.WaitUntil(deadline, "new instances have not signalled yet")
	}
	r.Report("Failed to receive %d resource signal(s) for the current batch. Each resource signal timeout is counted "+
		"as a FAILURE.", len(silent))
	return append(failed, silent...), nil
}

// A victim is a member to terminate.
type victim struct {
	ID      string
	Surplus bool // it gets no replacement, because the group has its temporary size
}

// surplus returns the capacity that a group has only for the update. One that has scaled out since keeps it all.
func (r *rollout) surplus(g values) int {
	if desired := sizesOf(g).Desired; desired <= r.Temporary {
		return max(0, desired-r.Sizes.Desired)
	}
	return 0
}

// choose returns the next obsolete members, beginning with those that do not serve. It returns none at the end.
func (r *rollout) choose(ctx context.Context, failed []string) (victims []victim, _ error) {
	g, members, err := r.look(ctx)
	if err != nil {
		return nil, err
	}
	serving, err := r.serving(ctx)
	if err != nil {
		return nil, err
	}
	var idle, busy []member
	spare, remaining := -r.Keep, 0
	for _, m := range members {
		if serving(m) || slices.Contains(failed, m.id) || slices.Contains(r.failed, m.id) {
			spare++
		}
		if !m.obsolete {
			continue
		}
		if remaining += m.weight; serving(m) {
			busy = append(busy, m)
		} else {
			idle = append(idle, m)
		}
	}
	chosen := append(idle, busy[:min(len(busy), max(0, spare))]...)
	if len(chosen) == 0 && remaining > 0 {
		return nil, await(r.step, "spare", healthLimit,
			fmt.Sprintf("The group did not have more than MinInstancesInService (%d) healthy instance(s)", r.Keep))
	}
	surplus := r.surplus(g)
	for _, m := range chosen[:min(len(chosen), r.Batch)] {
		victims = append(victims, victim{m.id, remaining <= surplus})
		if remaining <= surplus {
			surplus -= m.weight
		}
		remaining -= m.weight
	}
	return victims, nil
}

// terminate leaves it to the group to drain the instances first.
func (r *rollout) terminate(ctx context.Context, victims []victim) (err error) {
	if slices.ContainsFunc(victims, func(v victim) bool { return v.Surplus }) {
		err = r.Do(ctx, "autoscaling:UpdateAutoScalingGroup", values{groupName: r.ID, "MinSize": r.Sizes.Desired})
	}
	for _, v := range victims {
		if err == nil {
			err = terminate(ctx, r.step, v.ID, v.Surplus)
		}
	}
	return err
}

// restore undoes the temporary changes. After a failure, the surplus is taken from the suspects, because the
// termination policies would take old instances that work.
func (r *rollout) restore(ctx context.Context, suspects []string) error {
	type shrinkage struct {
		Victims []victim
		Reset   bool
	}
	k, err := resource.Remember(r.step, "surplus", func() (k shrinkage, _ error) {
		g, err := requireGroup(ctx, r.step)
		surplus := r.surplus(g)
		for _, m := range membersOf(g) {
			if m.weight <= surplus && slices.Contains(suspects, m.id) {
				k.Victims, surplus = append(k.Victims, victim{m.id, true}), surplus-m.weight
			}
		}
		k.Reset = surplus > 0
		return k, err
	})
	if err != nil {
		return err
	}
	if err := r.terminate(ctx, k.Victims); err != nil {
		return err
	}
	in := values{groupName: r.ID, "MinSize": r.Sizes.Min}
	if k.Reset {
		in["DesiredCapacity"] = r.Sizes.Desired
	}
	if err := r.Do(ctx, "autoscaling:UpdateAutoScalingGroup", in); err != nil {
		return err
	}
	return r.resume(ctx)
}

// resume ends an update. It resumes the processes that this or a cancelled rolling update has suspended.
func (r *rollout) resume(ctx context.Context) error {
	// The policy may have named an invalid process, so only those that are suspended are resumed.
	if len(r.Suspended) > 0 {
		g, err := requireGroup(ctx, r.step)
		processes := slices.DeleteFunc(slices.Clone(r.Suspended), func(p string) bool { return !isSuspended(g, p) })
		if len(processes) > 0 {
			err = r.Do(ctx, "autoscaling:ResumeProcesses", values{groupName: r.ID, "ScalingProcesses": processes})
		}
		if err != nil {
			return err
		}
	}
	if r.Attributes.Has(restoreAttribute) {
		r.Attributes[restoreAttribute] = "" // a later run would bring back a deleted one
	}
	return nil
}
