package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An Instance is one as administrators see it.
type Instance struct {
	ID        string     `json:"id"`
	Account   string     `json:"account"` // its name
	Type      string     `json:"type"`
	State     string     `json:"state"`
	Since     time.Time  `json:"since"`
	Zone      string     `json:"zone"`
	Node      string     `json:"node,omitempty"`
	PrivateIP netip.Addr `json:"private_ip"`
	Why       string     `json:"why,omitempty"` // it is in its state, or what it waits for

	MigratingTo string `json:"migrating_to,omitempty"` // a node

	Service *ServiceGuest `json:"service,omitempty"` // absent for a tenant's own instance
}

func (n names) instance(i cloud.Instance) Instance {
	out := Instance{i.ID, n.of(i.AccountID), i.Type, string(i.State), i.Since, i.Zone, i.Node, i.PrivateIP, "", i.Next(),
		newServiceGuest(&i)}
	if why := i.Why(); why != nil {
		out.Why = why.Message
	} else if i.Impaired {
		out.Why = "its node is unreachable"
	} else if i.Unresponsive() {
		out.Why = "it fails its instance status check"
	}
	return out
}

// listInstances answers GET /instances with the parameters account, node and state.
func (s *Server) listInstances(r *http.Request) (list []ListedInstance, err error) {
	ctx := r.Context()
	account, err := s.accountID(r)
	if err != nil {
		return nil, err
	}
	const states = "pending, running, stopping, stopped, shutting-down, terminated"
	state := strings.ToLower(r.FormValue("state"))
	if state != "" && !slices.Contains(strings.Split(states, ", "), state) {
		return nil, cloud.Faultf("InvalidParameterValue", "--state must be one of %s, not %q.", states, state)
	}
	filter := ec2.InstanceFilter{Account: account, Node: r.FormValue("node"), State: cloud.InstanceState(state)}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := filterInstances(ctx, rx, filter)
		if err != nil {
			return err
		}
		list, err = listed(ctx, rx, all...)
		return err
	})
	return list, err
}

// filterInstances counts an account's service guests among its instances.
func filterInstances(ctx context.Context, rx store.Rx, f ec2.InstanceFilter) (all []cloud.Instance, _ error) {
	accounts, err := withCompanion(ctx, rx, f.Account)
	for _, f.Account = range accounts {
		found, filterErr := ec2.FilterInstances(ctx, rx, f)
		all, err = append(all, found...), cmp.Or(err, filterErr)
	}
	if len(accounts) > 1 {
		slices.SortFunc(all, compareIDs)
	}
	return all, err
}

func compareIDs(a, b cloud.Instance) int { return cmp.Compare(a.ID, b.ID) }

// tenantsWithInstances returns their sorted names.
func tenantsWithInstances(ctx context.Context, rx store.Rx) ([]string, error) {
	all, err := ec2.InstanceOwners(ctx, rx)
	for n := range all {
		all[n] = tenantName(all[n])
	}
	slices.Sort(all)
	return slices.Compact(all), err
}

// instanceOwners answers GET /instance-owners with the names of the accounts that have instances.
func (s *Server) instanceOwners(r *http.Request) (all []string, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = tenantsWithInstances(r.Context(), rx)
		return err
	})
	return all, err
}

func findInstance(ctx context.Context, rx store.Rx, id string) (cloud.Instance, error) {
	i, ok, err := ec2.Instances.Find(ctx, rx, id)
	if err == nil && !ok {
		err = cloud.Faultf(cloud.NoSuchEntity, "There is no instance %q; see eucad instances --all-accounts.", id)
	}
	return i, err
}

// byOperator returns what the owner of an instance reads of why it is stopped or ended.
func byOperator(what string) *cloud.StateReason {
	return &cloud.StateReason{Code: "Server.ScheduledStop", Message: "Server.ScheduledStop: " + what}
}

// stopInstance answers POST /instances/{id}/stop; with force=true its guest is not asked.
func (s *Server) stopInstance(r *http.Request) (Instance, error) {
	ctx, force := audited(r, "StopInstance"), r.FormValue("force") == "true"
	return s.changeInstance(ctx, r.PathValue("id"), func(tx store.Tx, i *cloud.Instance) error {
		if i.StopProtected && !force {
			return protected(i)
		}
		if i.Disposable() {
			return cloud.Faultf("UnsupportedOperation", "%s is a service guest, which can only be terminated.", i.ID)
		}
		// A service guest has no power button.
		return ec2.StopInstance(ctx, tx, i, force || i.Service != nil, byOperator("Stopped by the operator of this cloud"))
	})
}

// terminateInstance answers POST /instances/{id}/terminate.
func (s *Server) terminateInstance(r *http.Request) (Instance, error) {
	ctx, force := audited(r, "TerminateInstance"), r.FormValue("force") == "true"
	return s.changeInstance(ctx, r.PathValue("id"), func(tx store.Tx, i *cloud.Instance) error {
		if i.Service != nil && i.Service.Durable {
			return cloud.Faultf("OperationNotPermitted", "%s serves the database %s, which only its owner can delete, "+
				"with aws rds delete-db-instance. You can stop it with eucad instance stop, or delete its account.",
				i.ID, i.Service.Resource)
		}
		if i.TerminationProtected && !force {
			return protected(i)
		}
		why := byOperator("Terminated by the operator of this cloud")
		if force || i.Service != nil { // a service guest has no power button
			return ec2.EndInstanceNow(ctx, tx, i, why)
		}
		return ec2.EndInstance(ctx, tx, i, why)
	})
}

func protected(i *cloud.Instance) error {
	return cloud.Faultf("OperationNotPermitted",
		"%s has stop or termination protection enabled; use --force to override it.", i.ID)
}

func (s *Server) changeInstance(
	ctx context.Context, id string, change func(store.Tx, *cloud.Instance) error,
) (out Instance, err error) {
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		i, err := findInstance(ctx, tx.Rx, id)
		var owner cloud.Account
		if err == nil {
			owner, _, _ = store.Accounts.Find(ctx, tx, tenantOf(&i)) // damage must not keep an instance running
			err = owner.CheckNotHeld()
		}
		if err == nil {
			err = change(tx, &i)
		}
		if err != nil {
			return err
		}
		out = names{i.AccountID: owner.Name}.instance(i)
		return tx.Audit(ctx)
	})
	return out, err
}

// A Console is what a guest has written last.
type Console struct {
	Output string    `json:"output"`
	At     time.Time `json:"at,omitzero"`
}

// hostTime bounds the wait for another host.
const hostTime = 20 * time.Second

// console answers GET /instances/{id}/console: what its node has, or else has posted.
func (s *Server) console(r *http.Request) (Console, error) {
	ctx, cancel := context.WithTimeout(audited(r, "GetConsole"), hostTime)
	defer cancel()
	var i cloud.Instance
	var posted cloud.Console
	var kept bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if i, err = findInstance(ctx, rx, r.PathValue("id")); err == nil {
			posted, kept, err = ec2.Console(ctx, rx, i.ID)
		}
		return err
	})
	var text []byte
	var at time.Time
	if err == nil && i.Node != "" && i.State != cloud.Terminated {
		text, at, err = s.Console(ctx, i)
	}
	if len(text) == 0 && kept {
		at = posted.At
		text, err = posted.Output()
	}
	return Console{string(text), at}, err
}
