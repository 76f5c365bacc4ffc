package ec2

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/sql/sqlite"
)

const awsNamesSetting = "aws-names" // the scope of new VPCs; "" is off

// SetDefaultAWSNames sets the scope of VPCs that are created from now on.
func SetDefaultAWSNames(ctx context.Context, tx store.Tx, scope string) error {
	if scope == cloud.AWSNamesOff {
		scope = ""
	}
	if old, err := tx.Setting(ctx, awsNamesSetting); err != nil || old == scope {
		return err
	}
	return tx.PutSetting(ctx, awsNamesSetting, scope)
}

// tagDefaultAWSNames gives a new VPC the default scope.
func tagDefaultAWSNames(ctx context.Context, tx store.Tx, v *cloud.Vpc) error {
	scope, err := tx.Setting(ctx, awsNamesSetting)
	if err != nil || scope == "" {
		return err
	}
	v.AWSNames.Scope = scope
	return tx.PutTag(ctx, v.AccountID, cloud.Tag{ResourceID: v.ID, Key: cloud.AWSNamesDefaultTag, Value: scope})
}

// followAWSNames updates a VPC's row after a change of a tag, so that plans and requests need not read tags.
func followAWSNames(ctx context.Context, tx store.Tx, account, resource, key string) error {
	if !cloud.IsAWSNamesTag(key) || !strings.HasPrefix(resource, "vpc-") {
		return nil
	}
	v, err := Vpcs.Get(ctx, tx, account, resource)
	if err != nil {
		return err
	}
	tags, err := tx.Tags(ctx, account, "", resource)
	if err != nil {
		return err
	}
	wasOn := v.AWSNames.On()
	if v.AWSNames, err = cloud.ParseAWSNames(tags); err != nil {
		return err
	}
	if v.AWSNames.On() && !wasOn {
		if err := prepareAWSNames(ctx, tx); err != nil {
			return err
		}
	}
	return Vpcs.Put(ctx, tx, v)
}

// prepareAWSNames creates the guests' CA if there is none. It fails if a node would ignore the setting, because its
// guests would send their credentials to Amazon.
func prepareAWSNames(ctx context.Context, tx store.Tx) error {
	nodes, err := Nodes.All(ctx, tx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(nodes, func(n cloud.Node) bool { return n.Features&cloud.FeatureAWSNames == 0 }) {
		return cloud.Faultf("UnsupportedOperation", "AWS's host names (%s) are not available until the operator has "+
			"upgraded eucad on all nodes.", cloud.AWSNamesTag)
	}
	_, err = EnsureGuestCA(ctx, tx)
	return err
}

// EnsureGuestCA returns the guests' CA, and creates it if there is none.
func EnsureGuestCA(ctx context.Context, tx store.Tx) (authority.State, error) {
	ca, ok, err := GuestCA(ctx, tx.Rx)
	if ok || err != nil {
		return ca, err
	}
	if ca, err = authority.NewGuests(); err != nil {
		return ca, err
	}
	return ca, PutGuestCA(ctx, tx, ca)
}

// VpcsWithAWSNames returns the VPCs in which AWS's host names lead to the cloud.
func VpcsWithAWSNames(ctx context.Context, rx store.Rx) ([]cloud.Vpc, error) {
	all, err := Vpcs.All(ctx, rx)
	return slices.DeleteFunc(all, func(v cloud.Vpc) bool { return !v.AWSNames.On() }), err
}

// GuestCA returns the CA that signs for AWS's host names. There is none until it is first needed.
func GuestCA(ctx context.Context, rx store.Rx) (ca authority.State, ok bool, _ error) {
	text, err := rx.Setting(ctx, authority.Guests.Setting())
	if err != nil || text == "" {
		return ca, false, err
	}
	if ca, err = authority.Parse([]byte(text)); err != nil {
		return ca, false, fmt.Errorf("read the guests' CA: %w", err)
	}
	return ca, true, nil
}

// PutGuestCA stores the guests' CA, and has its certificates sent to nodes.
func PutGuestCA(ctx context.Context, tx store.Tx, ca authority.State) error {
	vpcs, err := VpcsWithAWSNames(ctx, tx.Rx)
	if err != nil {
		return err
	}
	for _, v := range vpcs {
		tx.Touch(v.AccountID, KindVpc, v.ID)
	}
	return tx.PutSetting(ctx, authority.Guests.Setting(), string(ca.Secret()))
}

// keepNewerGuestCA gives a restored store the newest guests' CA. Running guests trust that one, and the former key may
// be compromised.
func keepNewerGuestCA(ctx context.Context, r *store.Restoration) error {
	newest, ok, _ := GuestCA(ctx, r.Rx) // a damaged one is replaced too
	superseded := false
	r.ReadNewest(func(c *sqlite.Conn) error {
		key, sealed := authority.Guests.Setting(), ""
		if err := c.Row(`SELECT value FROM setting WHERE key = ?`, key).Scan(&sealed); err != nil {
			return err
		}
		text, err := r.SettingKey().Unseal(key, sealed)
		if err != nil {
			return err
		}
		ca, err := authority.Parse([]byte(text))
		if err == nil && (!ok || ca.Supersedes(newest)) {
			newest, ok, superseded = ca, true, true
		}
		return err
	})
	if !superseded {
		return nil
	}
	return PutGuestCA(ctx, r.Tx, newest)
}
