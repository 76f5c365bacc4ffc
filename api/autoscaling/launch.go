package autoscaling

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"eucad/api/autoscaling/decide"
	"eucad/api/ec2/fleet"
	"eucad/api/query"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

// A launcher is a blueprint as a pass has resolved it.
type launcher struct {
	*fleet.Launcher
	*blueprint
}

// activeBlueprint returns where the blueprint of new instances is stored.
func activeBlueprint(g *asg.Group) *json.RawMessage {
	if r := g.Refresh; r != nil && r.Launch != nil && r.Rollback == nil && r.Status != decide.Cancelling {
		return &r.Launch
	}
	return &g.Launch
}

// weigh applies the blueprint's weights and markets, which also hold for instances that were launched before it.
func (p *pass) weigh(context.Context) error {
	b, err := decodeBlueprint(*activeBlueprint(p.Group))
	if err != nil {
		return err
	}
	p.Mix = b.mix()
	for _, m := range p.Members {
		m.Weight = b.weight(p.Group, m)
	}
	return nil
}

// resolve sets p.launcher, and returns the context in which to use it. A Fault says why the group cannot launch.
func (p *pass) resolve(ctx context.Context) (context.Context, error) {
	if p.launcher != nil {
		return p.ec2.ActFor(ctx, p.tx.Rx, p.Group.AccountID, p.launcher.Approval.Origin)
	}
	stored := activeBlueprint(p.Group)
	b, err := decodeBlueprint(*stored)
	if err == nil {
		ctx, err = p.ec2.ActFor(ctx, p.tx.Rx, p.Group.AccountID, b.Approval.Origin)
	}
	if err != nil {
		return nil, err
	}
	spec, err := b.spec(ctx, p.tx.Rx, p.Group)
	if err != nil {
		return nil, err
	}
	l, err := p.fleets.NewLauncher(ctx, p.tx, spec, &b.Approval)
	if err != nil {
		return nil, err
	}
	p.launcher = &launcher{l, b}
	*stored, err = json.Marshal(b)
	return ctx, err
}

func (l *launcher) version(o fleet.Offer, image string) asg.Version {
	v := asg.Version{Configuration: query.Val(l.Configuration), TemplateID: query.Val(o.Template.LaunchTemplateId),
		ImageID: image}
	v.Number, _ = strconv.ParseInt(query.Val(o.Template.Version), 10, 64) // 0 without a template
	for _, t := range l.templates() {
		if *t.LaunchTemplateId == v.TemplateID {
			v.TemplateName = *t.LaunchTemplateName
		}
	}
	return v
}

// launch adds at least one member for an order, or returns why it cannot.
func (p *pass) launch(ctx context.Context, o decide.Order, cause string) error {
	ctx, err := p.resolve(ctx)
	if err != nil {
		return err
	}
	have := map[string]float64{}
	for _, m := range p.Members {
		if m.Counts() && m.Zone == o.Zone && m.Spot == o.Spot {
			have[m.Type] += float64(m.Weight)
		}
	}
	batches, err := p.launcher.Launch(ctx, p.tx, fleet.Order{Zone: o.Zone, Spot: o.Spot, Units: float64(o.Units),
		Have: have, TargetState: p.targetState(asg.Pending, o.Warm),
		Hibernation: o.Warm && p.Group.WarmPool.State == asg.Hibernated})
	a := asg.Activity{Description: "Launching a new EC2 instance", Cause: cause, Origin: inEC2,
		Destination: placeOf(o.Warm)}
	if o.Warm {
		a.Description += " into warm pool"
	}
	if fault := faultOf(p.launcher.Pinned); fault != nil {
		a.Cause = joinCauses(cause, "The group kept its last authorized launch template version and image. "+fault.Msg)
	}
	for _, b := range batches {
		for n := range b.Instances {
			m := p.add(&b.Instances[n], o.Warm)
			m.Weight, m.Version, m.Current = int64(b.Weight), p.launcher.version(b.Offer, m.Instance.ImageID), true
			if r := p.Group.Refresh; r != nil && r.Rollback == nil {
				m.Refresh = r.ID
			}
			if err := p.begin(ctx, m, asg.Pending, a); err != nil {
				return err
			}
		}
	}
	return err
}

// add makes an instance a member. The caller begins its first activity.
func (p *pass) add(i *cloud.Instance, warm bool) *member {
	m := &member{Instance: i, Member: asg.Member{ID: i.ID, AccountID: i.AccountID, Group: p.Group.ID, Warm: warm,
		Protected: p.Group.ProtectNew && !warm, Created: i.Created, Type: i.Type, Zone: i.Zone, Spot: i.IsSpot(), Weight: 1}}
	p.Members = append(p.Members, m)
	return m
}

// compare finds out how each member differs from what the group would launch now. A group whose template is gone
// must still shrink, so no member is current then.
func (p *pass) compare(ctx context.Context) error {
	for _, m := range p.Members {
		m.Current, m.CurrentTemplate = false, false
	}
	ctx, err := p.resolve(ctx)
	if err != nil {
		return unlessFault(err)
	}
	for _, spot := range []bool{false, true} {
		offers, err := p.launcher.Offers(ctx, p.tx, spot)
		if err != nil {
			return err
		}
		types, templates := map[asg.Version][]string{}, map[string]bool{}
		for _, o := range offers {
			image, err := p.ec2.ResolveImage(ctx, p.tx.Rx, o.Image)
			if unlessFault(err) != nil {
				return err
			}
			v := p.launcher.version(o, image)
			types[v], templates[v.TemplateID] = append(types[v], o.Type), true
		}
		for _, m := range p.Select(func(m *member) bool { return m.Spot == spot }) {
			m.Current, m.CurrentTemplate = slices.Contains(types[m.Version], m.Type), templates[m.Version.TemplateID]
			if m.Rank = slices.IndexFunc(offers, func(o fleet.Offer) bool { return o.Type == m.Type }); m.Rank < 0 {
				m.Rank = len(offers)
			}
		}
	}
	return nil
}
