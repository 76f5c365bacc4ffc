package volume

import (
	"cmp"
	"context"

	"eucad/api/diskkey"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var keyActions = action.Table[*Server]{
	"DisableEbsEncryptionByDefault": action.Write((*Server).disableEbsEncryptionByDefault),
	"EnableEbsEncryptionByDefault":  action.Write((*Server).enableEbsEncryptionByDefault),
	"GetEbsDefaultKmsKeyId":         action.Read((*Server).getEbsDefaultKmsKeyId),
	"GetEbsEncryptionByDefault":     action.Read((*Server).getEbsEncryptionByDefault),
	"ModifyEbsDefaultKmsKeyId":      action.Write((*Server).modifyEbsDefaultKmsKeyId),
	"ResetEbsDefaultKmsKeyId":       action.Write((*Server).resetEbsDefaultKmsKeyId),
}

// CheckKey returns a Fault if a request names a key without asking for encryption.
func CheckKey(encrypted *bool, id *string) error {
	if query.Val(id) != "" && !query.Val(encrypted) {
		return cloud.Faultf("InvalidParameterDependency",
			"The parameter KmsKeyId requires the parameter Encrypted to be set.")
	}
	return nil
}

// Add adds a planned volume, with the key that ChooseKey selects.
func Add(ctx context.Context, tx store.Tx, keys service.Keys, v *cloud.Volume) error {
	if err := ChooseKey(ctx, tx, keys, v); err != nil {
		return err
	}
	return ec2.AddVolume(ctx, tx, v)
}

// ChooseKey settles the encryption of a planned volume, or returns a Fault if the caller cannot use its key.
// Until then, v.Encrypted and v.KMSKey are what the request asked for: the key may be an ID, an alias or an ARN.
func ChooseKey(ctx context.Context, tx store.Tx, keys service.Keys, v *cloud.Volume) (err error) {
	if v.Type == cloud.InstanceStore {
		return nil
	}
	r := diskkey.Request{Account: v.AccountID, DiskID: v.ID, Encrypt: v.Encrypted, Key: v.KMSKey}
	if v.SnapshotID != "" && v.Hash == "" {
		if r.Source, _, err = ec2.Snapshots.Find(ctx, tx, v.SnapshotID); err != nil {
			return err
		}
	}
	e, err := diskkey.Use(ctx, tx, keys, r)
	if v.Encrypted, v.KMSKey = e.Enabled, e.KMSKey; err != nil || v.State != cloud.VolumeInUse {
		return err
	}
	return diskkey.AllowAttach(ctx, tx.Rx, keys, v)
}

func (s *Server) keyNamer(rx store.Rx) *diskkey.Namer {
	return &diskkey.Namer{Rx: rx, Keys: s.Keys, Region: s.Cfg.Region}
}

// getEbsEncryptionByDefault tells whether all new volumes of the account's are encrypted.
func (s *Server) getEbsEncryptionByDefault(
	ctx context.Context, rx store.Rx, _ *wire.GetEbsEncryptionByDefaultInput,
) (*wire.GetEbsEncryptionByDefaultOutput, error) {
	a, err := action.Caller(ctx, rx)
	return &wire.GetEbsEncryptionByDefaultOutput{EbsEncryptionByDefault: &a.EncryptVolumes}, err
}

func (s *Server) enableEbsEncryptionByDefault(
	ctx context.Context, tx store.Tx, _ *wire.EnableEbsEncryptionByDefaultInput,
) (*wire.EnableEbsEncryptionByDefaultOutput, error) {
	err := action.ChangeAccount(ctx, tx, func(a *cloud.Account) error { a.EncryptVolumes = true; return nil })
	return &wire.EnableEbsEncryptionByDefaultOutput{EbsEncryptionByDefault: new(true)}, err
}

func (s *Server) disableEbsEncryptionByDefault(
	ctx context.Context, tx store.Tx, _ *wire.DisableEbsEncryptionByDefaultInput,
) (*wire.DisableEbsEncryptionByDefaultOutput, error) {
	err := action.ChangeAccount(ctx, tx, func(a *cloud.Account) error { a.EncryptVolumes = false; return nil })
	return &wire.DisableEbsEncryptionByDefaultOutput{EbsEncryptionByDefault: new(false)}, err
}

// getEbsDefaultKmsKeyId returns the key of new volumes whose request names none.
func (s *Server) getEbsDefaultKmsKeyId(
	ctx context.Context, rx store.Rx, _ *wire.GetEbsDefaultKmsKeyIdInput,
) (*wire.GetEbsDefaultKmsKeyIdOutput, error) {
	a, err := action.Caller(ctx, rx)
	return &wire.GetEbsDefaultKmsKeyIdOutput{KmsKeyId: new(cmp.Or(a.VolumeKey, diskkey.DefaultAlias))}, err
}

func (s *Server) modifyEbsDefaultKmsKeyId(
	ctx context.Context, tx store.Tx, in *wire.ModifyEbsDefaultKmsKeyIdInput,
) (*wire.ModifyEbsDefaultKmsKeyIdOutput, error) {
	arn, err := diskkey.Resolve(ctx, tx.Rx, s.Keys, action.Account(ctx), *in.KmsKeyId)
	if err == nil {
		err = ec2.CheckKMSKey(ctx, tx.Rx, arn)
	}
	if err != nil {
		return nil, err
	}
	arn, err = s.setDefaultKey(ctx, tx, arn)
	return &wire.ModifyEbsDefaultKmsKeyIdOutput{KmsKeyId: &arn}, err
}

func (s *Server) resetEbsDefaultKmsKeyId(
	ctx context.Context, tx store.Tx, _ *wire.ResetEbsDefaultKmsKeyIdInput,
) (*wire.ResetEbsDefaultKmsKeyIdOutput, error) {
	arn, err := s.setDefaultKey(ctx, tx, "")
	return &wire.ResetEbsDefaultKmsKeyIdOutput{KmsKeyId: &arn}, err
}

// setDefaultKey sets the key of the caller's new volumes, and returns its ARN.
func (s *Server) setDefaultKey(ctx context.Context, tx store.Tx, arn string) (string, error) {
	err := action.ChangeAccount(ctx, tx, func(a *cloud.Account) error { a.VolumeKey = arn; return nil })
	if err != nil || arn != "" {
		return arn, err
	}
	return s.Keys.Managed(ctx, tx, action.Account(ctx), "ebs")
}
