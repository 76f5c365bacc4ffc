package cloudformation

import (
	"context"
	"errors"
	"slices"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

func callerOf(ctx context.Context) cfn.Caller {
	return cfn.Caller{Principal: authz.From(ctx).Principal, Origin: authz.OriginOf(ctx)}
}

// actAs returns the context in which a stack makes its calls, with the policies of this moment. If its role or caller
// can no longer act, every call is denied, and refusal says why.
func (s *server) actAs(ctx context.Context, st *cfn.Stack, c cfn.Caller, refusal *string) (context.Context, error) {
	*refusal = ""
	var id *authz.Identity
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		revoked, err := directory.Revoked(ctx, rx, c.Origin)
		switch {
		case revoked:
			return directory.ErrDeleted
		case err == nil && st.RoleARN == "":
			id, err = s.Directory.Load(ctx, rx, st.AccountID, c.Principal)
		}
		return err
	})
	switch {
	case errors.Is(err, directory.ErrDeleted):
		*refusal = "The credentials that started this operation were deleted or revoked."
	case err != nil:
		return nil, err
	case st.RoleARN != "":
		acting, err := s.asRole(ctx, st, st.RoleARN)
		if cloud.FaultCode(err) != validationError {
			return acting, err
		}
		*refusal = err.(*cloud.Fault).Msg
	}
	keys := authz.InternalKeys(s.Site.Region, s.DB.Now())
	if id == nil {
		id = &authz.Identity{Account: st.AccountID, Principal: c.Principal}
	}
	for name, values := range c.Origin.Keys {
		if _, own := id.Keys.Find(name); !own {
			keys = append(keys, authz.Key{Name: name, Values: values})
		}
	}
	caller := authz.NewCaller(id, "cloudformation", keys)
	caller.Revoked = *refusal != ""
	return service.As(ctx, st.AccountID, caller), nil
}

func (s *server) asRole(ctx context.Context, st *cfn.Stack, role string) (context.Context, error) {
	acting, err := s.AsRole(ctx, service.Source{Service: servicePrincipal, Account: st.AccountID, ARN: st.ID}, role)
	if cloud.IsDenial(cloud.FaultCode(err)) {
		return nil, invalid("Role %s is invalid or cannot be assumed", cloud.Clip(role))
	}
	return acting, err
}

// passRole checks a request's role, which may be nil. It returns the context in which the stack will act.
func (s *server) passRole(ctx context.Context, st *cfn.Stack, role *string) (context.Context, error) {
	if role != nil {
		if err := authz.Check(ctx, authz.PassRole(*role, servicePrincipal, st.ID)); err != nil {
			return nil, err
		}
		return s.asRole(ctx, st, *role)
	}
	if st.RoleARN == "" {
		return ctx, nil
	}
	return s.asRole(ctx, st, st.RoleARN)
}

// checkTopics requires the right to publish to the topics that are new to a stack. Notifications are then sent in the
// service's name, which a topic's policy must allow, as its default one does.
func checkTopics(ctx context.Context, st *cfn.Stack, topics []string, region string) error {
	for _, topic := range topics {
		if !isTopic(topic, region) {
			return invalid("The notification ARN %s is not that of an SNS topic in %s.", cloud.Clip(topic), region)
		}
		if !slices.Contains(st.NotificationARNs, topic) {
			need := authz.Permission{Action: "sns:Publish", Resource: topic}
			if err := authz.Check(authz.Via(ctx, "cloudformation"), need); err != nil {
				return err
			}
		}
	}
	return nil
}
