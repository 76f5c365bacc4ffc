package ec2

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// Acls are network ACLs.
var Acls = store.NewTable(
	store.Noun{Kind: KindAcl, Prefixes: []string{"acl"}, Describe: "DescribeNetworkAcls",
		NotLimited: "a VPC may have so many"},
	func(a *cloud.Acl) (id, account string) { return a.ID, a.AccountID },
	column("vpc_id", func(a *cloud.Acl) any { return a.VpcID }))

var aclsOfVpc = Acls.Where("vpc_id = ?")

// AclsOfVpc returns the network ACLs of a VPC.
func AclsOfVpc(ctx context.Context, rx store.Rx, vpc string) ([]cloud.Acl, error) {
	return Acls.Query(ctx, rx, aclsOfVpc, vpc)
}

func defaultAcl(ctx context.Context, rx store.Rx, vpc string) (cloud.Acl, error) {
	all, err := AclsOfVpc(ctx, rx, vpc)
	for _, a := range all {
		if a.Default {
			return a, nil
		}
	}
	return cloud.Acl{}, errors.Join(err, fmt.Errorf("VPC %s has no default network ACL", vpc))
}

// AddAcl adds a network ACL to a VPC, if it may have one more.
func AddAcl(ctx context.Context, tx store.Tx, a cloud.Acl) error {
	have, err := AclsOfVpc(ctx, tx.Rx, a.VpcID)
	if err != nil {
		return err
	}
	limits, err := tx.Limits(ctx, a.AccountID)
	if err == nil {
		err = limits.Allow(cloud.QuotaAcls, int64(len(have)), 1)
	}
	if err != nil {
		return err
	}
	return Acls.Put(ctx, tx, a)
}

// EndAcl deletes a network ACL that no subnet is under.
func EndAcl(ctx context.Context, tx store.Tx, a cloud.Acl) error {
	if a.Default {
		return cloud.Faultf("InvalidParameterValue", "cannot delete default network ACL %s", a.ID)
	}
	if len(a.Associations) > 0 {
		return cloud.Dependents("networkAcl", a.ID, a.Associations[0].SubnetID)
	}
	return Acls.Delete(ctx, tx, a)
}

// MoveSubnetAcl puts the subnet of an association under the network ACL to, of the same
// VPC, and returns the id of the new association.
func MoveSubnetAcl(ctx context.Context, tx store.Tx, association string, to cloud.Acl) (string, error) {
	all, err := AclsOfVpc(ctx, tx.Rx, to.VpcID)
	if err != nil {
		return "", err
	}
	for _, from := range all {
		at := slices.IndexFunc(from.Associations, func(o cloud.AclAssociation) bool { return o.ID == association })
		if at < 0 {
			continue
		}
		s, err := Subnets.Get(ctx, tx, to.AccountID, from.Associations[at].SubnetID)
		if err != nil {
			return "", err
		}
		from.Associations = slices.Delete(from.Associations, at, at+1)
		if from.ID == to.ID {
			to = from
		} else if err := Acls.Put(ctx, tx, from); err != nil {
			return "", err
		}
		next := cloud.AclAssociation{ID: cloud.NewID("aclassoc"), SubnetID: s.ID}
		to.Associations = append(to.Associations, next)
		s.AclID = to.ID
		return next.ID, errors.Join(Acls.Put(ctx, tx, to), Subnets.Put(ctx, tx, s))
	}
	return "", cloud.NotFound(association)
}
