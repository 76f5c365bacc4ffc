package instance

import (
	"context"
	"path"
	"strings"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// A profileRef is the name or the ARN of an IAM instance profile, or "" for none.
type profileRef string

func (r profileRef) isARN() bool { return strings.HasPrefix(string(r), "arn:") }

// readProfile validates the IamInstanceProfile of a request, which may be nil.
func readProfile(spec *wire.IamInstanceProfileSpecification) (profileRef, error) {
	in := query.Val(spec)
	name, arn := profileRef(query.Val(in.Name)), profileRef(query.Val(in.Arn))
	switch {
	case name != "" && arn != "":
		return "", cloud.Faultf("InvalidParameterCombination",
			"The parameter 'iamInstanceProfile.name' may not be used in combination with 'iamInstanceProfile.arn'")
	case name.isARN():
		return "", action.Invalid("iamInstanceProfile.name", string(name), "Invalid IAM Instance Profile name")
	case arn != "" && (!arn.isARN() || !strings.Contains(string(arn), ":instance-profile/")):
		return "", cloud.Faultf("InvalidIamInstanceProfileArn.Malformed",
			"The instance profile ARN '%s' is malformed.", cloud.Clip(string(arn)))
	}
	return name + arn, nil
}

// findProfile returns an instance profile of the caller's account. It must hold a role, or there would be nothing
// to check iam:PassRole on. Terraform recognizes these messages by their text.
func (s *Server) findProfile(ctx context.Context, rx store.Rx, ref profileRef) (service.InstanceProfile, error) {
	p, ok, err := s.Directory.InstanceProfile(ctx, rx, action.Account(ctx), string(ref))
	switch {
	case err != nil:
	case !ok && ref.isARN():
		err = action.Invalid("iamInstanceProfile.arn", string(ref), "Invalid IAM Instance Profile ARN")
	case !ok:
		err = action.Invalid("iamInstanceProfile.name", string(ref), "Invalid IAM Instance Profile name")
	case p.RoleARN == "":
		err = cloud.Faultf("InvalidParameterValue", "IAM Instance Profile \"%s\" has no associated IAM Roles", p.ARN)
	}
	return p, err
}

// passRole checks that the caller may give a profile's role to an instance, whose ID is "*" at its launch.
func (s *Server) passRole(ctx context.Context, p service.InstanceProfile, instanceID string) error {
	return authz.Check(ctx, authz.Permission{Action: "iam:PassRole", Resource: p.RoleARN, Keys: authz.Keys{
		{Name: "iam:PassedToService", Values: []string{"ec2.amazonaws.com"}},
		{Name: "iam:AssociatedResourceArn", Values: []string{*s.ARN(action.Account(ctx), "instance", instanceID)}},
	}})
}

func newAssociation(tx store.Tx, p service.InstanceProfile) *cloud.ProfileAssociation {
	return &cloud.ProfileAssociation{ID: cloud.NewID("iip-assoc"), ProfileARN: p.ARN, ProfileID: p.ID, Since: tx.Now()}
}

func wireProfile(a *cloud.ProfileAssociation) *wire.IamInstanceProfile {
	if a == nil {
		return nil
	}
	return &wire.IamInstanceProfile{Arn: &a.ProfileARN, Id: &a.ProfileID}
}

func profileARN(it *instanceItem) []string { return action.Some(query.Val(it.Profile).ProfileARN) }

func profileID(it *instanceItem) []string { return action.Some(query.Val(it.Profile).ProfileID) }

func profileName(it *instanceItem) []string {
	if it.Profile == nil {
		return nil
	}
	return action.One(path.Base(it.Profile.ProfileARN))
}
