package sts

import (
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/sts/token"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// An instance's credentials are replaced long before they expire, so that they outlast an outage of the front end.
const (
	instanceDuration = 6 * time.Hour
	instanceRotation = time.Hour
)

// InstanceRole returns what the metadata service should tell an instance with a profile about its role.
// If held is still current, it returns nil.
func InstanceRole(
	ctx context.Context, db *store.DB, rx store.Rx, region string, i *cloud.Instance, held cloud.RoleVersion,
) (*cloud.InstanceRole, error) {
	now := db.Now().UTC().Truncate(time.Second)
	arn := "arn:aws:ec2:" + region + ":" + i.AccountID + ":instance/" + i.ID
	account, _, err := store.Accounts.Find(ctx, rx, i.AccountID)
	if err != nil {
		return nil, err
	}
	session := cloud.Session{Name: i.ID, Issued: now, Expires: now.Add(instanceDuration),
		Epochs: map[string]string{i.AccountID: account.SessionEpoch}}
	role, trusted, err := profileRole(ctx, rx, i, arn, &session)
	if err != nil {
		return nil, err
	}
	r := &cloud.InstanceRole{Name: role.Name,
		RoleVersion: cloud.RoleVersion{Association: i.Profile.ID, RoleID: role.ID, Trusted: trusted, Issued: held.Issued,
			Epoch: account.SessionEpoch}}
	if r.RoleVersion == held && now.Sub(held.Issued).Abs() < instanceRotation {
		return nil, nil
	}
	if r.Issued = now; !trusted {
		return r, nil
	}
	// Each version of the metadata protocol has its own credentials, so that a policy can require version 2.
	issue := func(delivery string) (cloud.Credentials, error) {
		s := session
		s.Keys = map[string][]string{"ec2:SourceInstanceARN": {arn}, "ec2:RoleDelivery": {delivery},
			"aws:Ec2InstanceSourceVpc": {i.VpcID}}
		if i.PrivateIP.Is4() {
			s.Keys["aws:Ec2InstanceSourcePrivateIPv4"] = []string{i.PrivateIP.String()}
		}
		return token.Issue(db, rolePrincipal(&role, &s), 0)
	}
	if r.V1, err = issue("1.0"); err != nil {
		return nil, err
	}
	r.V2, err = issue("2.0")
	return r, err
}

// profileRole returns the role in an instance's profile, if there is one, and whether it trusts EC2.
func profileRole(
	ctx context.Context, rx store.Rx, i *cloud.Instance, instanceARN string, s *cloud.Session,
) (role iam.Entity, trusted bool, err error) {
	profile, ok, err := iam.Entities.Find(ctx, rx, i.Profile.ProfileID)
	if ok {
		role, ok, err = iam.Entities.Find(ctx, rx, profile.RoleID)
	}
	if !ok || role.AccountID != i.AccountID {
		return iam.Entity{}, false, err
	}
	const ec2 = "ec2.amazonaws.com"
	var keys authz.Keys
	keys.Add("aws:PrincipalIsAWSService", "true")
	keys.Add("aws:PrincipalServiceName", ec2)
	keys.Add("aws:SourceAccount", i.AccountID)
	keys.Add("aws:SourceArn", instanceARN)
	keys.Add("aws:CurrentTime", s.Issued.Format(time.RFC3339))
	ctx = authz.With(ctx, authz.NewCaller(&authz.Identity{ServicePrincipal: ec2}, "sts", keys))
	if _, err = checkTrust(ctx, rx, "sts:AssumeRole", role.ARN(), s, nil); cloud.FaultCode(err) == cloud.AccessDenied {
		return role, false, nil
	}
	return role, err == nil, err
}
