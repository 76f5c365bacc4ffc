package rds

import (
	"context"
	"errors"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	defaultKey       = "alias/aws/rds"
	keyNotAccessible = "KMSKeyNotAccessibleFault"
)

// setKey chooses the KMS key of a new database.
func (s *server) setKey(ctx context.Context, tx store.Tx, d *rds.Database, r *request) (err error) {
	name := query.Val(r.KmsKeyId)
	switch {
	case !query.Val(r.StorageEncrypted) && name != "":
		return conflicting("You must enable StorageEncrypted when you specify KmsKeyId")
	case !query.Val(r.StorageEncrypted):
		return nil
	case name == "" || strings.TrimPrefix(name, "arn:aws:kms:"+d.Region+":"+d.AccountID+":") == defaultKey:
		d.KMSKey, err = s.Keys.Managed(ctx, tx, d.AccountID, "rds")
	default:
		d.KMSKey, err = s.findKey(ctx, tx.Rx, name)
	}
	if err == nil {
		err = s.authorizeKey(ctx, tx.Rx, d.KMSKey, d.ID)
	}
	if cloud.FaultCode(err) != "" && strings.Contains(name, ":alias/") { // which key it names may be a secret
		return unusableKey(name)
	}
	return err
}

func (s *server) findKey(ctx context.Context, rx store.Rx, name string) (string, error) {
	arn, ok, err := s.Keys.Find(ctx, rx, service.Account(ctx), name)
	if err == nil && !ok {
		err = unusableKey(name)
	}
	return arn, err
}

func unusableKey(name string) error {
	return cloud.Faultf(keyNotAccessible, "The specified KMS key [%s] does not exist, is not enabled or you do not have "+
		"permissions to access it.", cloud.Clip(name))
}

// authorizeKey returns a Fault unless a key is "", or is enabled and the caller may let RDS use it for a database.
func (s *server) authorizeKey(ctx context.Context, rx store.Rx, arn, database string) error {
	if arn == "" {
		return nil
	}
	err := s.Keys.Authorize(authz.Via(ctx, "rds"), rx, service.KeyUse{ARN: arn, Action: "CreateGrant",
		Context: map[string]string{"aws:rds:db-id": database}})
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return cloud.Faultf(keyNotAccessible, "The KMS key is not usable: %s", f.Msg)
	}
	return err
}

// checkSameKey refuses a request that names another key than the one that its data has.
func (s *server) checkSameKey(ctx context.Context, rx store.Rx, name, current string) error {
	if name == "" {
		return nil
	}
	if arn, err := s.findKey(ctx, rx, name); err != nil && current != "" || err == nil && arn == current {
		return err
	}
	return conflicting("This cloud cannot add or change the KMS key of a database, a snapshot or a master password's " +
		"secret. Omit the key. To change that of data, create a database with the new key, and load a dump into it.")
}

// useKey is for an action that makes a copy of existing data.
func (s *server) useKey(ctx context.Context, rx store.Rx, name *string, data *rds.Data, database string) error {
	if err := s.checkSameKey(ctx, rx, query.Val(name), data.KMSKey); err != nil {
		return err
	}
	return s.authorizeKey(ctx, rx, data.KMSKey, database)
}
