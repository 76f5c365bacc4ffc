package autoscaling

import (
	"cmp"
	"context"
	"slices"
	"time"
	"uuid"

	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/ec2/action"
	"eucad/api/ec2/template"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/cloudwatch"
)

var refreshActions = service.Table[*server]{
	"CancelInstanceRefresh":     service.Write((*server).cancelRefresh),
	"DescribeInstanceRefreshes": service.Read((*server).describeRefreshes),
	"RollbackInstanceRefresh":   service.Write((*server).rollbackRefresh),
	"StartInstanceRefresh":      service.Write((*server).startRefresh),
}

const keepRefreshes = 100 // of each group

func (s *server) startRefresh(
	ctx context.Context, tx store.Tx, in *wire.StartInstanceRefreshInput,
) (*wire.StartInstanceRefreshOutput, error) {
	desired := query.Val(in.DesiredConfiguration)
	b := &blueprint{Template: desired.LaunchTemplate, Mixed: desired.MixedInstancesPolicy}
	g, err := s.open(ctx, tx.Rx, *in.AutoScalingGroupName, b.conditionKeys())
	switch {
	case err != nil:
		return nil, err
	case cmp.Or(query.Val(in.Strategy), "Rolling") != "Rolling":
		return nil, unsupported("The strategy " + *in.Strategy)
	case g.Refresh != nil:
		return nil, cloud.Faultf("InstanceRefreshInProgress",
			"An Instance Refresh is already in progress and blocks the execution of this Instance Refresh.")
	}
	r, err := newRefresh(g, query.Val(in.Preferences), tx.Now())
	if err == nil && b.sources() > 0 {
		r.Launch, err = s.adopt(ctx, tx, g, b)
	}
	if g.Refresh = r; err == nil && r.AutoRollback {
		err = checkReversible(ctx, tx.Rx, g, "ValidationError")
	}
	if err != nil {
		return nil, err
	}
	for _, name := range r.Alarms {
		a, err := cloudwatch.FindAlarm(ctx, tx, s.Site.Region, g.AccountID, name)
		if err != nil || !a.Exists() || a.Status.State == cloudwatch.InAlarm {
			return nil, cmp.Or(err, invalid("The CloudWatch alarm '%s' does not exist, or is in the ALARM state.", name))
		}
	}
	g.Backoff = asg.Backoff{} // the new configuration may be the fix
	return &wire.StartInstanceRefreshOutput{InstanceRefreshId: &r.ID}, asg.Groups.Put(ctx, tx, *g)
}

func newRefresh(g *asg.Group, in wire.RefreshPreferences, now time.Time) (*asg.Refresh, error) {
	r := &asg.Refresh{ID: uuid.New().String(), AccountID: g.AccountID, Group: g.ID, Status: decide.Pending, Started: now,
		Progressed: now, Healthy: decide.HealthyRange(g), Warmup: *cmp.Or(g.DefaultInstanceWarmup, &g.GracePeriod),
		Checkpoints: in.CheckpointPercentages, CheckpointDelay: time.Hour, SkipMatching: query.Val(in.SkipMatching),
		AutoRollback: query.Val(in.AutoRollback), Alarms: query.Val(in.AlarmSpecification).Alarms,
		Protected: "Wait", Standby: "Wait"}
	assign(&r.Healthy.Min, in.MinHealthyPercentage)
	assign(&r.Healthy.Max, in.MaxHealthyPercentage)
	assign(&r.Protected, in.ScaleInProtectedInstances)
	assign(&r.Standby, in.StandbyInstances)
	assignSeconds(&r.Warmup, in.InstanceWarmup)
	assignSeconds(&r.CheckpointDelay, in.CheckpointDelay)
	assignSeconds(&r.BakeTime, in.BakeTime)
	if !slices.Equal(r.Checkpoints, slices.Compact(slices.Sorted(slices.Values(r.Checkpoints)))) {
		return nil, invalid("CheckpointPercentages must be unique and in ascending order.")
	}
	if query.Val(in.CheckpointDelay) != 0 && len(r.Checkpoints) == 0 {
		return nil, invalid("CheckpointDelay requires CheckpointPercentages.")
	}
	return r, checkRange(r.Healthy)
}

// checkReversible returns a Fault with a code unless the group's own configuration still names what it ran before.
func checkReversible(ctx context.Context, rx store.Rx, g *asg.Group, code string) error {
	b, err := decodeBlueprint(g.Launch)
	if err != nil {
		return err
	}
	reversible := g.Refresh.Launch != nil && b.numbered()
	for _, t := range b.templates() {
		data, err := template.Resolve(ctx, rx, templateSpec(t))
		if unlessFault(err) != nil {
			return err
		}
		reversible = reversible && err == nil && !action.IsImageAlias(query.Val(data.ImageId))
	}
	if !reversible {
		return cloud.Faultf(code, "A rollback requires a DesiredConfiguration, and a group whose launch template has an "+
			"existing, numbered version and an AMI ID.")
	}
	return nil
}

// openRefresh returns a pass for a group whose refresh has not ended.
func (s *server) openRefresh(ctx context.Context, tx store.Tx, group string) (*pass, error) {
	p, err := s.openMembers(ctx, tx, group, nil)
	if err == nil && p.Group.Refresh == nil {
		err = cloud.Faultf("ActiveInstanceRefreshNotFound",
			"No in progress or pending Instance Refresh found for Auto Scaling group %s", group)
	}
	return p, err
}

func (s *server) cancelRefresh(
	ctx context.Context, tx store.Tx, in *wire.CancelInstanceRefreshInput,
) (*wire.CancelInstanceRefreshOutput, error) {
	p, err := s.openRefresh(ctx, tx, *in.AutoScalingGroupName)
	if err != nil {
		return nil, err
	}
	r := *p.Group.Refresh
	r.Status, r.Reason = decide.Cancelling, "Cancelled due to user request."
	if !*cmp.Or(in.WaitForTransitioningInstances, new(true)) {
		r.Status, r.Ended = decide.Cancelled, p.Now
	}
	if err := p.setRefresh(ctx, r); err != nil {
		return nil, err
	}
	return &wire.CancelInstanceRefreshOutput{InstanceRefreshId: &r.ID}, p.save(ctx)
}

func (s *server) rollbackRefresh(
	ctx context.Context, tx store.Tx, in *wire.RollbackInstanceRefreshInput,
) (*wire.RollbackInstanceRefreshOutput, error) {
	p, err := s.openRefresh(ctx, tx, *in.AutoScalingGroupName)
	if err == nil {
		err = checkReversible(ctx, tx.Rx, p.Group, "IrreversibleInstanceRefresh")
	}
	if err == nil && p.Group.Refresh.Status != decide.RollbackInProgress {
		err = p.setRefresh(ctx, decide.RollBack(*p.Group.Refresh, "Rolled back due to user request.", p.Now))
	}
	if err != nil {
		return nil, err
	}
	return &wire.RollbackInstanceRefreshOutput{InstanceRefreshId: &p.Group.Refresh.ID}, p.save(ctx)
}

func (p *pass) stepRefresh(ctx context.Context) error {
	g := p.Group
	if g.Refresh == nil {
		return nil
	}
	var alarm string
	for _, name := range g.Refresh.Alarms {
		a, err := cloudwatch.FindAlarm(ctx, p.tx, p.Site.Region, g.AccountID, name)
		if err != nil {
			return err
		}
		if p.watch = append(p.watch, a.ARN); a.Status.State == cloudwatch.InAlarm {
			alarm = name
		}
	}
	if err := p.compare(ctx); err != nil {
		return err
	}
	r := p.Refresh(alarm)
	if p.launcher != nil && p.launcher.Pinned != nil && r.Status == decide.InProgress { // it would roll out nothing new
		r.Status, r.Ended = decide.Failed, p.Now
		r.Reason = "The group cannot use the current launch template version or image. " + faultOf(p.launcher.Pinned).Msg
	}
	if err := p.setRefresh(ctx, r); err != nil || p.launcher != nil {
		return err
	}
	return p.compare(ctx)
}

// setRefresh replaces the group's refresh, and moves it to the history if it has ended.
func (p *pass) setRefresh(ctx context.Context, r asg.Refresh) error {
	g, was := p.Group, p.Group.Refresh
	if g.Refresh = &r; r.Status != was.Status { // the group may now launch something else
		p.launcher, g.Backoff = nil, asg.Backoff{}
	}
	if err := p.reportRefresh(ctx, was, &r); err != nil || r.Ended.IsZero() {
		return err
	}
	if g.Refresh = nil; r.Status == decide.Successful && r.Launch != nil {
		g.Launch = r.Launch
	}
	if err := asg.Refreshes.Add(ctx, p.tx, r); err != nil {
		return err
	}
	return asg.PruneRefreshes(ctx, p.tx, g.ID, keepRefreshes)
}

func (*server) describeRefreshes(
	ctx context.Context, rx store.Rx, in *wire.DescribeInstanceRefreshesInput,
) (*wire.DescribeInstanceRefreshesOutput, error) {
	g, err := find(ctx, rx, *in.AutoScalingGroupName)
	if err != nil {
		return nil, err
	}
	all, err := asg.RefreshesOf(ctx, rx, g.ID)
	if err != nil {
		return nil, err
	}
	if g.Refresh != nil {
		all = append(all, *g.Refresh)
	}
	all = slices.DeleteFunc(all, func(r asg.Refresh) bool { return !selects(in.InstanceRefreshIds, r.ID) })
	page, err := service.PageOf(ctx, all, (*asg.Refresh).Key)
	out := &wire.DescribeInstanceRefreshesOutput{InstanceRefreshes: service.Convert(page, wireRefresh)}
	for n, r := range page {
		b, err := decodeBlueprint(r.Launch)
		if err != nil {
			return nil, err
		}
		w := &out.InstanceRefreshes[n]
		if w.AutoScalingGroupName = &g.Name; b.sources() > 0 {
			w.DesiredConfiguration = &wire.DesiredConfiguration{LaunchTemplate: b.Template, MixedInstancesPolicy: b.Mixed}
		}
	}
	return out, err
}

func wireRefresh(r *asg.Refresh) wire.InstanceRefresh {
	w := wire.InstanceRefresh{InstanceRefreshId: &r.ID, Status: &r.Status, StatusReason: service.Optional(r.Reason),
		StartTime: &r.Started, EndTime: service.Optional(r.Ended), Strategy: new("Rolling"),
		Preferences: &wire.RefreshPreferences{MinHealthyPercentage: &r.Healthy.Min, MaxHealthyPercentage: &r.Healthy.Max,
			InstanceWarmup: inSeconds(r.Warmup), BakeTime: inSeconds(r.BakeTime), SkipMatching: &r.SkipMatching,
			AutoRollback: &r.AutoRollback, ScaleInProtectedInstances: &r.Protected, StandbyInstances: &r.Standby}}
	if len(r.Checkpoints) > 0 {
		w.Preferences.CheckpointPercentages, w.Preferences.CheckpointDelay = r.Checkpoints, inSeconds(r.CheckpointDelay)
	}
	if len(r.Alarms) > 0 {
		w.Preferences.AlarmSpecification = &wire.AlarmSpecification{Alarms: r.Alarms}
	}
	if r.Status != decide.Pending {
		w.PercentageComplete, w.InstancesToUpdate, w.ProgressDetails = wireProgress(r.Progress)
	}
	if b := r.Rollback; b != nil {
		d := &wire.RollbackDetails{RollbackReason: &b.Reason, RollbackStartTime: &b.Started}
		d.PercentageCompleteOnRollback, d.InstancesToUpdateOnRollback, d.ProgressDetailsOnRollback = wireProgress(b.Progress)
		// As on AWS, the percentage goes back to zero.
		w.RollbackDetails, w.PercentageComplete = d, new(*d.PercentageCompleteOnRollback*(100-*w.PercentageComplete)/100)
	}
	return w
}

func wireProgress(p asg.Progress) (percent, left *int64, details *wire.InstanceRefreshProgressDetails) {
	if p.Warm.Total > 0 {
		details = &wire.InstanceRefreshProgressDetails{
			LivePoolProgress: &wire.InstanceRefreshLivePoolProgress{PercentageComplete: new(p.Live.Percent()),
				InstancesToUpdate: &p.Live.Left},
			WarmPoolProgress: &wire.InstanceRefreshWarmPoolProgress{PercentageComplete: new(p.Warm.Percent()),
				InstancesToUpdate: &p.Warm.Left}}
	}
	return new(p.Sum().Percent()), new(p.Sum().Left), details
}
