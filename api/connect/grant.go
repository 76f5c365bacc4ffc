package connect

import (
	"context"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Grant records that a caller was allowed to connect to an instance.
type Grant struct {
	instance string
	call     cloud.Call    // that pushed the key
	caller   *authz.Caller // with the condition keys of that call
}

// NewGrant returns the Grant of a call that has been authorized.
func NewGrant(instance string, call cloud.Call, caller *authz.Caller) *Grant {
	call.Changed = nil // it points into the request
	return &Grant{instance: instance, call: call, caller: caller}
}

// authorize checks that the caller of ctx may connect to an instance, whether or not it exists.
func (s *Server) authorize(ctx context.Context, rx store.Rx, account, instance string) error {
	return s.checkOnInstance(ctx, rx, authz.Permission{Action: Action}, account, instance)
}

// checkOnInstance checks p with an instance as its resource.
func (s *Server) checkOnInstance(ctx context.Context, rx store.Rx, p authz.Permission, account, instance string) error {
	tags, err := rx.Tags(ctx, account, "", instance)
	if err != nil {
		return err
	}
	p.Keys.Add("aws:ResourceAccount", account)
	for _, t := range tags {
		p.Keys.Add("aws:ResourceTag/"+t.Key, t.Value)
		p.Keys.Add("ec2:ResourceTag/"+t.Key, t.Value)
	}
	p.Resource = "arn:aws:ec2:" + s.opt.Region + ":" + account + ":instance/" + cloud.Clip(instance)
	return authz.Check(ctx, p)
}

// recheck returns a Fault if g's caller would be refused now. Its credentials, its policies, the instance's tags
// and the account are read again. The condition keys of the request, such as its source, stay as they were.
func (s *Server) recheck(ctx context.Context, g *Grant) error {
	id, err := s.opt.Identify(ctx, g.call)
	if err != nil {
		return err
	}
	caller := *g.caller
	caller.Identity = id
	ctx = authz.With(ctx, &caller)
	return s.opt.DB.Read(ctx, func(rx store.Rx) error {
		if err := checkAccount(ctx, rx, g.call.AccountID); err != nil || !authz.Restricted(ctx) {
			return err
		}
		return s.authorize(ctx, rx, g.call.AccountID, g.instance)
	})
}

func checkAccount(ctx context.Context, rx store.Rx, id string) error {
	a, _, err := store.Accounts.Find(ctx, rx, id)
	switch {
	case err != nil:
		return err
	case a.Suspended:
		return cloud.Faultf("AuthException", "The account is suspended. Ask the operator of this cloud.")
	case !a.SerialConsole:
		return cloud.Faultf(AccessDisabled,
			"Serial console access is turned off for this account. EnableSerialConsoleAccess turns it on.")
	}
	return nil
}

// running returns g's instance, or a Fault if it does not run.
func (g *Grant) running(ctx context.Context, rx store.Rx) (cloud.Instance, error) {
	i, err := ec2.Instances.Get(ctx, rx, g.call.AccountID, g.instance)
	switch {
	case cloud.FaultCode(err) != "":
		return i, cloud.Faultf("EC2InstanceNotFoundException", "The instance '%s' does not exist.", g.instance)
	case err == nil && i.State != cloud.Running:
		return i, cloud.Faultf(StateInvalid, "The instance '%s' is %s. Connect when it is running.", i.ID, i.State)
	}
	return i, err
}
