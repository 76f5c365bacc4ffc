package lambda

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// Terraform's provider recognizes the messages in this file, and waits for IAM.

// passRole gives a version its role.
func (s *server) passRole(ctx context.Context, rx store.Rx, v *lambda.Version, role string) error {
	if arn.Parse(role).Account != v.AccountID || service.Account(ctx) != v.AccountID {
		return cloud.Faultf(cloud.AccessDeniedJSON, "Cross-account pass role is not allowed.")
	}
	if err := authz.Check(ctx, authz.PassRole(role, principal, v.FunctionARN())); err != nil {
		return err
	}
	v.Role, v.Origin = role, authz.CredentialsOf(ctx)
	_, err := s.tryRole(ctx, rx, v)
	return err
}

// tryRole returns a context in which to test what a version's role may do.
func (s *server) tryRole(ctx context.Context, rx store.Rx, v *lambda.Version) (context.Context, error) {
	ctx = s.AsService(ctx, service.Source{Service: principal, Account: v.AccountID, ARN: v.FunctionARN()})
	id, err := s.Directory.Assume(ctx, rx, v.AccountID, v.Role, &cloud.Session{Name: v.Name, Issued: rx.Now()})
	if cloud.FaultCode(err) != "" {
		return nil, invalid("The role defined for the function cannot be assumed by Lambda.")
	} else if err != nil {
		return nil, err
	}
	return authz.With(ctx, authz.NewCaller(id, "lambda", authz.InternalKeys(s.Site.Region, rx.Now()))), nil
}

// checkInterfaces requires what AWS does of the role of a function in a VPC.
func (s *server) checkInterfaces(ctx context.Context, rx store.Rx, v *lambda.Version) error {
	role, err := s.tryRole(ctx, rx, v)
	if err != nil {
		return err
	}
	for _, action := range []string{"CreateNetworkInterface", "DescribeNetworkInterfaces", "DeleteNetworkInterface"} {
		if !authz.From(role).MayAttempt("ec2:" + action) {
			return invalid("The provided execution role does not have permissions to call %s on EC2", action)
		}
	}
	return nil
}

// sendActions are what a role needs on a destination, by its service.
var sendActions = map[string]string{"sqs": "SendMessage", "sns": "Publish", "lambda": "InvokeFunction",
	"events": "PutEvents"}

// checkDestination refuses an ARN that is no place for a version's events, or that its role may not send to.
func (s *server) checkDestination(ctx context.Context, rx store.Rx, v *lambda.Version, destination string) error {
	a := arn.Parse(destination)
	action := sendActions[a.Service]
	switch {
	case action == "", a.Region != s.Site.Region, !isAccount(a.Account), a.FIFO(),
		a.Service == "events" && !strings.HasPrefix(a.Resource, "event-bus/"):
		return invalid("The destination ARN %s is invalid. Use a standard queue or topic, a function or an event bus of "+
			"this region.", cloud.Clip(destination))
	}
	role, err := s.tryRole(ctx, rx, v)
	if err == nil && authz.Check(role, authz.Permission{Action: a.Service + ":" + action, Resource: destination}) != nil {
		err = invalid("The provided execution role does not have permissions to call %s on %s", action,
			strings.ToUpper(a.Service))
	}
	return err
}
