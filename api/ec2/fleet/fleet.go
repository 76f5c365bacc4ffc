// Package fleet serves the actions about EC2 Fleets and Spot Fleets, and keeps fleets at their target capacity.
//
// A fleet's instances and its record of them are written in one transaction, so a crash cannot make it launch twice.
// A Spot Fleet is a fleet whose configuration is translated from its own API (spot_config.go).
package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/instance"
	"eucad/api/ec2/template"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Actions are what the family serves.
var Actions = action.Table[*Server]{
	"CancelSpotFleetRequests":         action.Write((*Server).cancelSpotFleetRequests),
	"CreateFleet":                     action.Write((*Server).createFleet),
	"DeleteFleets":                    action.Write((*Server).deleteFleets),
	"DescribeFleetHistory":            action.Read((*Server).describeFleetHistory),
	"DescribeFleetInstances":          action.Read((*Server).describeFleetInstances),
	"DescribeFleets":                  action.Read((*Server).describeFleets),
	"DescribeSpotFleetInstances":      action.Read((*Server).describeSpotFleetInstances),
	"DescribeSpotFleetRequestHistory": action.Read((*Server).describeSpotFleetRequestHistory),
	"DescribeSpotFleetRequests":       action.Read((*Server).describeSpotFleetRequests),

	"GetInstanceTypesFromInstanceRequirements": action.Read((*Server).matchingTypes),

	"ModifyFleet":            action.Write((*Server).modifyFleet),
	"ModifySpotFleetRequest": action.Write((*Server).modifySpotFleetRequest),
	"RequestSpotFleet":       action.Write((*Server).requestSpotFleet),
}

// A Server serves the actions of this family.
type Server struct {
	*action.Env
	instances *instance.Server
}

// New returns the fleets of a cloud.
func New(e *action.Env) *Server { return &Server{e, &instance.Server{Env: e}} }

// maxDeletions is EC2's limit of fleets in one DeleteFleets request.
const maxDeletions = 125

// A fleet is a stored fleet with its decoded configuration.
type fleet struct {
	cloud.Fleet
	config   *wire.CreateFleetInput
	approval approval
	inline   []*template.Data // if set, these replace the templates of its LaunchTemplateConfigs
	group    *Spec            // if it only launches for an Auto Scaling group, and is not stored

	spotRequest *wire.SpotFleetRequestConfigData // of a Spot Fleet; config and inline derive from it

	postponed bool // a termination has to wait
	returned  bool // a member counts again, so the newest ones were only its stand-ins
}

// A storedConfig is the content of cloud.Fleet.Config.
type storedConfig struct {
	*wire.CreateFleetInput
	Approval approval `json:",omitzero"`

	// SpotRequest replaces the CreateFleetInput. It is sealed, because its user data may hold secrets.
	SpotRequest []byte `json:",omitempty"`
}

func decode(rx store.Rx, row cloud.Fleet) (*fleet, error) {
	c := storedConfig{CreateFleetInput: new(wire.CreateFleetInput)}
	err := json.Unmarshal(row.Config, &c)
	f := &fleet{Fleet: row, config: c.CreateFleetInput, approval: c.Approval}
	if err != nil || c.SpotRequest == nil {
		return f, err
	}
	request, err := rx.Unseal(c.SpotRequest, f.ID)
	if err == nil {
		err = json.Unmarshal(request, &f.spotRequest)
	}
	if err != nil {
		return nil, err
	}
	return f, f.translate()
}

// get returns an EC2 Fleet or a Spot Fleet. Neither API sees the other's.
func get(ctx context.Context, rx store.Rx, prefix, id string) (*fleet, error) {
	if err := cloud.CheckID(prefix, id); err != nil {
		return nil, err
	}
	row, err := action.Get(ctx, rx, ec2.Fleets, id)
	if err != nil {
		return nil, err
	}
	return decode(rx, row)
}

func (f *fleet) put(ctx context.Context, tx store.Tx) (err error) {
	c := storedConfig{CreateFleetInput: f.config, Approval: f.approval}
	if f.spotRequest != nil {
		request, err := json.Marshal(f.spotRequest)
		if err != nil {
			return err
		}
		c.CreateFleetInput, c.SpotRequest = nil, tx.Seal(request, f.ID)
	}
	if f.Config, err = json.Marshal(c); err != nil {
		return err
	}
	return ec2.Fleets.Put(ctx, tx, f.Fleet)
}

func (s *Server) createFleet(
	ctx context.Context, tx store.Tx, in *wire.CreateFleetInput,
) (*wire.CreateFleetOutput, error) {
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "fleet", "instance", "volume",
		"network-interface")
	if err != nil {
		return nil, err
	}
	f := &fleet{config: in, Fleet: cloud.Fleet{ID: cloud.NewID("fleet"), AccountID: action.Account(ctx),
		Type: cmp.Or(query.Val(in.Type), cloud.FleetMaintain), Created: tx.Now()}}
	out, err := s.create(ctx, tx, f, "CreateFleet")
	if err != nil {
		return nil, err
	}
	out.FleetId = &f.ID
	return out, tags.Put(ctx, tx, "fleet", f.ID)
}

// create checks, starts and stores a new fleet for the action verb.
func (s *Server) create(
	ctx context.Context, tx store.Tx, f *fleet, verb string,
) (out *wire.CreateFleetOutput, err error) {
	if err := cmp.Or(checkConfig(f.Type, f.config, tx.Now()), checkDistinct(f.config)); err != nil {
		return nil, err
	}
	if err := s.authorize(ctx, tx, f, verb); err != nil {
		return nil, err
	}
	f.move(cloud.FleetSubmitted, tx.Now())
	out = &wire.CreateFleetOutput{}
	if f.Type == cloud.FleetInstant {
		out, err = s.launchInstant(ctx, tx, f)
	} else if err = action.Allow(ctx, tx.Rx, cloud.QuotaFleets, 1); err == nil {
		err = s.reconcile(ctx, tx, f)
	}
	if err != nil {
		return nil, err
	}
	return out, f.put(ctx, tx)
}

// launchInstant launches what it can. As on EC2, the request succeeds even if that is nothing, and lists the errors.
func (s *Server) launchInstant(ctx context.Context, tx store.Tx, f *fleet) (*wire.CreateFleetOutput, error) {
	f.move(cloud.FleetActive, tx.Now())
	a, err := s.allocate(ctx, tx, f)
	if err != nil {
		return nil, err
	}
	if onDemand := f.market(false); f.missing(onDemand) > 0 {
		for _, e := range a.failures {
			if !e.spot && strings.HasPrefix(e.fault.Code, "Insufficient") {
				s.DB.NoteRefusal(ctx, e.pool.typ.Name, e.pool.zone, e.fault)
				break
			}
		}
	}
	out, err := s.wireResult(a)
	if err != nil {
		return nil, err
	}
	if f.Due = tx.Now().Add(checkInstant); len(f.Members) == 0 {
		f.move(cloud.FleetDeleted, tx.Now())
	}
	f.config = withoutUserData(f.config)
	f.Result, err = json.Marshal(out)
	return out, err
}

func (s *Server) modifyFleet(
	ctx context.Context, tx store.Tx, in *wire.ModifyFleetInput,
) (*wire.ModifyFleetOutput, error) {
	f, err := get(ctx, tx.Rx, "fleet", *in.FleetId)
	if err != nil {
		return nil, err
	}
	err = s.modify(ctx, tx, f, "ModifyFleet", len(in.LaunchTemplateConfigs) > 0, func() error {
		c := f.config
		c.Context = cmp.Or(in.Context, c.Context)
		c.ExcessCapacityTerminationPolicy = cmp.Or(in.ExcessCapacityTerminationPolicy, c.ExcessCapacityTerminationPolicy)
		if to, t := in.TargetCapacitySpecification, c.TargetCapacitySpecification; to != nil {
			if to.TargetCapacityUnitType != nil && *to.TargetCapacityUnitType != unitOf(t) {
				return invalidTarget("TargetCapacityUnitType cannot be modified.")
			}
			t.TotalTargetCapacity = cmp.Or(to.TotalTargetCapacity, t.TotalTargetCapacity)
			t.OnDemandTargetCapacity = cmp.Or(to.OnDemandTargetCapacity, t.OnDemandTargetCapacity)
			t.SpotTargetCapacity = cmp.Or(to.SpotTargetCapacity, t.SpotTargetCapacity)
			t.DefaultTargetCapacityType = cmp.Or(to.DefaultTargetCapacityType, t.DefaultTargetCapacityType)
		}
		if len(in.LaunchTemplateConfigs) > 0 { // otherwise a fleet can shrink even if its template is gone
			c.LaunchTemplateConfigs = in.LaunchTemplateConfigs
		}
		return nil
	})
	return &wire.ModifyFleetOutput{Return: new(true)}, err
}

// modify calls change, and then checks, applies and stores the new configuration for the action verb.
func (s *Server) modify(
	ctx context.Context, tx store.Tx, f *fleet, verb string, newTemplates bool, change func() error,
) (err error) {
	if f.Type != cloud.FleetMaintain || !f.Open() {
		return cloud.Faultf("FleetNotInModifiableState",
			"The fleet '%s' is of the type %s and is %s. Only an active fleet of the type maintain can be modified.",
			f.ID, f.Type, f.State)
	}
	onDemand, spot := f.market(false).target, f.market(true).target
	if err := change(); err != nil {
		return err
	}
	if err := checkConfig(f.Type, f.config, f.Created); err != nil {
		return err
	}
	raised := f.market(false).target > onDemand || f.market(true).target > spot
	if newTemplates {
		f.approval = approval{}
		err = cmp.Or(checkDistinct(f.config), s.authorize(ctx, tx, f, verb))
	} else if raised && authz.Restricted(withoutOpenEndpoint(ctx)) {
		// Raising the target must not approve a profile that somebody else has put in a template.
		profiles := slices.Clip(f.approval.Profiles)
		err = s.authorize(ctx, tx, f, verb)
		f.approval.Profiles = profiles
	}
	if err != nil {
		return err
	}
	f.Backoff, f.Resume = 0, time.Time{} // the change may be the fix
	f.Record(cloud.FleetEvent{At: tx.Now(), Type: fleetChange, SubType: "modify_succeeded"})
	if err := s.reconcile(ctx, tx, f); err != nil {
		return err
	}
	return f.put(ctx, tx)
}

func (s *Server) deleteFleets(
	ctx context.Context, tx store.Tx, in *wire.DeleteFleetsInput,
) (*wire.DeleteFleetsOutput, error) {
	if len(in.FleetIds) > maxDeletions {
		return nil, cloud.Faultf("InvalidParameterValue", "One request can delete at most %d fleets.", maxDeletions)
	}
	out := &wire.DeleteFleetsOutput{}
	for _, id := range in.FleetIds {
		refuse := func(code, message string) {
			out.UnsuccessfulFleetDeletions = append(out.UnsuccessfulFleetDeletions,
				wire.DeleteFleetErrorItem{FleetId: &id, Error: &wire.DeleteFleetError{Code: &code, Message: &message}})
		}
		if err := action.CheckIDs("fleet", id); err != nil {
			return nil, err
		}
		f, err := get(ctx, tx.Rx, "fleet", id)
		fault, _ := errors.AsType[*cloud.Fault](err)
		switch {
		case fault != nil:
			refuse("fleetIdDoesNotExist", fault.Msg)
			continue
		case err != nil:
			return nil, err
		case f.Type == cloud.FleetInstant && !*in.TerminateInstances:
			return nil, cloud.Faultf("NoTerminateInstancesNotSupported",
				"The fleet '%s' is of the type instant, so it can only be deleted with its instances.", id)
		}
		was := f.State
		if err := f.delete(ctx, tx, *in.TerminateInstances); err != nil {
			return nil, err
		}
		out.SuccessfulFleetDeletions = append(out.SuccessfulFleetDeletions, wire.DeleteFleetSuccessItem{FleetId: &id,
			PreviousFleetState: new(string(was)), CurrentFleetState: new(string(f.State))})
	}
	return out, nil
}

func (f *fleet) delete(ctx context.Context, tx store.Tx, terminate bool) error {
	if f.State == cloud.FleetDeleted { // Terraform also deletes a fleet that has just ended by itself
		return nil
	}
	if err := f.close(ctx, tx, terminate); err != nil {
		return err
	}
	return f.put(ctx, tx)
}
