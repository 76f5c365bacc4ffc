package fleet

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	"eucad/api/authz"
	"eucad/api/ec2/instance"
	"eucad/api/ec2/template"
	"eucad/api/ec2/wire"
	"eucad/api/iam/directory"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// A Spec says what an Auto Scaling group launches. The group chooses the zone, the market and the amount, and the
// fleets' code chooses among the pools.
type Spec struct {
	Config *wire.CreateFleetInput
	Inline *wire.RunInstancesInput // replaces the template of its only configuration
	Tags   []cloud.Tag             // of instances; their keys may start with "aws:"

	// TemplateMarket leaves the choice between on-demand and Spot to the template.
	TemplateMarket bool
}

// An Approval is what a group was authorized to launch.
type Approval struct {
	approval

	// Groups are expected to follow $Latest, so a pinned approval extends to what its principal may launch now.
	Renewable bool             `json:",omitempty"`
	Principal *cloud.Principal `json:",omitempty"`
}

func (spec *Spec) fleet(a approval) *fleet {
	f := &fleet{Fleet: cloud.Fleet{Type: cloud.FleetMaintain}, config: spec.Config, approval: a, group: spec}
	if spec.Inline != nil {
		f.inline = []*template.Data{{RunInstancesInput: *spec.Inline}}
	}
	return f
}

// Approve validates a Spec, and checks that the caller may launch in each of its pools.
//
// old is nil if the caller has chosen the templates. Otherwise the group gains no instance profile that somebody has
// put in them since, and keeps its template versions instead.
func (s *Server) Approve(ctx context.Context, tx store.Tx, spec *Spec, old *Approval) (Approval, error) {
	a, err := s.approve(ctx, tx, spec.fleet(approval{}))
	if err != nil || old == nil {
		return a, err
	}
	isNew := func(profile string) bool { return !slices.Contains(old.Profiles, profile) }
	if slices.ContainsFunc(a.Profiles, isNew) {
		a, err = s.approve(ctx, tx, spec.fleet(approval{Templates: old.Templates, anyType: true}))
	}
	a.Profiles = old.Profiles
	return a, err
}

func (s *Server) approve(ctx context.Context, tx store.Tx, f *fleet) (Approval, error) {
	if err := checkConfig(f.Type, f.config, tx.Now()); err != nil {
		return Approval{}, err
	}
	err := s.authorize(ctx, tx, f, "RunInstances")
	caller := authz.From(withoutOpenEndpoint(ctx))
	return Approval{f.approval, caller.Endpoint == nil, caller.Principal}, err
}

// A Launcher launches for a group during one transaction.
type Launcher struct {
	// Pinned says why it does not use the current template versions and images, if it does not.
	Pinned error

	s     *Server
	f     *fleet
	pools []pool
}

// NewLauncher resolves a Spec, and may renew its approval. All contexts must come from action.Env.ActFor.
func (s *Server) NewLauncher(ctx context.Context, tx store.Tx, spec *Spec, a *Approval) (_ *Launcher, err error) {
	l := &Launcher{s: s}
	if l.Pinned = s.renew(ctx, tx, spec, a); l.Pinned != nil && cloud.FaultCode(l.Pinned) == "" {
		return nil, l.Pinned
	}
	if a.Templates == nil { // it has no version to keep
		l.Pinned = nil
	}
	l.f = spec.fleet(a.approval)
	l.pools, err = s.pools(ctx, tx.Rx, l.f)
	return l, err
}

// renew moves the pins of an approval to the current template versions, images and types. It approves no other instance
// profile, because whoever changed the template may not have the right to pass it.
func (s *Server) renew(ctx context.Context, tx store.Tx, spec *Spec, a *Approval) error {
	f := spec.fleet(approval{Origin: a.Origin})
	pools, err := s.pools(ctx, tx.Rx, f)
	if err == nil {
		err = s.pin(ctx, tx.Rx, f, pools)
	}
	if err != nil {
		return err
	}
	f.approval.Profiles = a.Profiles
	current, err := convert[approval](f.approval) // as it would be stored
	if err != nil || reflect.DeepEqual(current, a.approval) {
		return err
	}
	background := authz.From(ctx)
	id, err := s.Directory.Load(ctx, tx.Rx, background.Account, a.Principal)
	if !a.Renewable || errors.Is(err, directory.ErrDeleted) {
		return cloud.Faultf(cloud.Unauthorized, "The user or role that configured the group was deleted, or used a "+
			"VPC endpoint with a policy.")
	}
	if err != nil {
		return err
	}
	caller := authz.NewCaller(id, "ec2", slices.Concat(background.Request, background.Keys))
	if err := s.authorize(authz.With(ctx, caller), tx, f, "RunInstances"); err != nil {
		return err
	}
	if added := f.approval.Profiles[len(a.Profiles):]; len(added) > 0 {
		return f.unapprovedProfile(added[0])
	}
	a.approval = current
	return nil
}

// An Offer is one kind of instance that a Launcher can launch.
type Offer struct {
	Type     string
	Weight   float64
	Template wire.LaunchTemplateSpecification // its ID and version number, unless the Spec is inline
	Image    string                           // an ID or an SSM alias
}

func (l *Launcher) offer(p *pool) Offer {
	return Offer{p.typ.Name, p.weight, query.Val(p.template.LaunchTemplate),
		cmp.Or(l.f.approval.Images[p.image()], p.image())}
}

// Offers returns the offers in the order in which a market's strategy prefers them.
func (l *Launcher) Offers(ctx context.Context, tx store.Tx, spot bool) (offers []Offer, err error) {
	ranked, err := l.s.rank(ctx, tx, l.pools, l.f.market(spot))
	for _, p := range ranked {
		offers = append(offers, l.offer(p))
	}
	return offers, err
}

// An Order asks for capacity in one zone and market.
type Order struct {
	Zone        string
	Spot        bool
	Units       float64
	Have        map[string]float64 // the group's units there, by instance type
	TargetState string             // see cloud.Instance
	Hibernation bool               // enable it, whatever the template says
}

// Launched are new instances of one kind.
type Launched struct {
	Offer
	Instances []cloud.Instance
}

// Launch fills as much of an order as it can. If that is nothing, it returns the Fault of the preferred pool.
func (l *Launcher) Launch(ctx context.Context, tx store.Tx, o Order) (all []Launched, err error) {
	pools := slices.DeleteFunc(slices.Clone(l.pools), func(p pool) bool { return p.zone != o.Zone })
	if len(pools) == 0 {
		return nil, cloud.Faultf("InvalidSubnetID.NotFound", "The group's subnets in %s no longer exist.", o.Zone)
	}
	l.f.Members = nil
	for typ, units := range o.Have {
		p := pool{typ: cloud.Type{Name: typ}, zone: o.Zone}
		l.f.Members = append(l.f.Members, cloud.FleetMember{Pool: p.key(), Spot: o.Spot, Weight: units})
	}
	m := l.f.market(o.Spot)
	m.target = l.f.Capacity(o.Spot) + o.Units
	ranked, err := l.s.rank(ctx, tx, pools, m)
	if err != nil {
		return nil, err
	}
	a := &allocation{Server: l.s, tx: tx, f: l.f, targetState: o.TargetState, hibernation: o.Hibernation}
	if err := a.fill(ctx, ranked, m); err != nil {
		return nil, err
	}
	if len(a.batches) == 0 {
		return nil, a.failures[0].fault
	}
	for _, b := range a.batches {
		all = append(all, Launched{l.offer(b.pool), b.instances})
	}
	return all, nil
}

// label marks the instances of a launch as those of their fleet or group.
func (a *allocation) label(l *instance.Launch) {
	l.SetInFleet()
	switch {
	case a.f.group != nil:
		l.Tag(a.f.group.Tags...)
		l.SetTargetState(a.targetState)
	case a.f.spotRequest != nil:
		l.Tag(cloud.Tag{Key: "aws:ec2spot:fleet-request-id", Value: a.f.ID})
	default:
		l.Tag(cloud.Tag{Key: "aws:ec2:fleet-id", Value: a.f.ID})
	}
}

// checkGroupMarket refuses Spot options with which EC2 would replace or restart a group's instances by itself.
func checkGroupMarket(p *pool) error {
	market := query.Val(p.template.InstanceMarketOptions)
	o := query.Val(market.SpotOptions)
	hibernates := query.Val(market.MarketType) == "spot" && o.InstanceInterruptionBehavior == nil &&
		query.Val(query.Val(p.template.HibernationOptions).Configured)
	if hibernates || query.Val(o.SpotInstanceType) == "persistent" ||
		cmp.Or(query.Val(o.InstanceInterruptionBehavior), "terminate") != "terminate" {
		return invalidConfig("Auto Scaling supports only one-time Spot Instances that terminate when interrupted.")
	}
	return nil
}
