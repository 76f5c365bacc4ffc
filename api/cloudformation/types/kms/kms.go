// Package kms has the resource types AWS::KMS::*.
package kms

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

// Types returns KMS's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::KMS::Key": keyType(),
		"AWS::KMS::Alias": {
			Create: resource.Operation{Action: "kms:CreateAlias"}, ID: "$AliasName",
			Setters: []resource.Operation{{Action: "kms:UpdateAlias", ID: "AliasName", Properties: "TargetKeyId"}},
			Delete:  resource.Operation{Action: "kms:DeleteAlias", ID: "AliasName"},
			Read:    resource.Operation{Action: "kms:DescribeKey", ID: "KeyId"}, Item: "KeyMetadata",
			Actual: func(_ context.Context, s *resource.Step, item resource.Values) error {
				if item["TargetKeyId"] = item["KeyId"]; strings.HasPrefix(s.New.String("TargetKeyId"), "arn:") {
					item["TargetKeyId"] = item["Arn"]
				}
				return nil
			},
		},
	}
}

func keyType() *resource.Type {
	policy := map[string]string{"KeyPolicy": "Policy"}
	tags := resource.TagCalls{Add: "kms:TagResource", Remove: "kms:UntagResource", Member: "KeyId", NoSystem: true,
		Encode: func(all map[string]string) any {
			return resource.Rename(resource.Pairs(all), "", map[string]string{".Key": "TagKey", ".Value": "TagValue"})
		}}.Tagging()
	tags.List = func(ctx context.Context, s *resource.Step) (any, error) {
		out, err := s.Read(ctx, "kms:ListResourceTags", resource.Values{"KeyId": s.ID})
		return resource.Rename(out["Tags"], "", map[string]string{".TagKey": "Key", ".TagValue": "Value"}), err
	}
	return &resource.Type{
		Create: resource.Operation{Action: "kms:CreateKey", Members: policy}, ID: "KeyMetadata.KeyId",
		Created: "KeyMetadata",
		Setters: []resource.Operation{
			{Coded: "KeySpec KeyUsage PendingWindowInDays", Do: keepKind}, // the window is used only by Delete
			{Action: "kms:UpdateKeyDescription", ID: "KeyId", Properties: "Description",
				Defaults: resource.Values{"Description": ""}},
			{Action: "kms:PutKeyPolicy", ID: "KeyId", Properties: "KeyPolicy BypassPolicyLockoutSafetyCheck",
				Members: policy, Prepare: addDefaultPolicy},
			// Only an enabled key can change its rotation.
			{Coded: "Enabled", Do: setState(true)},
			{Coded: "EnableKeyRotation RotationPeriodInDays", Do: setRotation},
			{Coded: "Enabled", Do: setState(false)},
		},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error {
			in := resource.Values{"KeyId": s.ID, "PendingWindowInDays": s.New["PendingWindowInDays"]}
			return resource.Ignore(s.Do(ctx, "kms:ScheduleKeyDeletion", in), cloud.KeyInvalidState) // it is scheduled
		}},
		Read: resource.Operation{Action: "kms:DescribeKey", ID: "KeyId"}, Item: "KeyMetadata",
		Gone:       func(item resource.Values) bool { return item.String("KeyState") == "PendingDeletion" },
		Attributes: map[string]string{"Arn": "Arn", "KeyId": "ID"},
		Actual:     actualKey,
		Tags:       tags,
		Refused:    "MultiRegion Origin=AWS_KMS",
		Check:      checkKey,
	}
}

// keepKind fails an update of what a key cannot change. As on AWS, it is not replaced, which would lose its data.
func keepKind(ctx context.Context, s *resource.Step) error {
	kind := func(p resource.Values) string {
		return cmp.Or(p.String("KeySpec"), "SYMMETRIC_DEFAULT") + " " + cmp.Or(p.String("KeyUsage"), "ENCRYPT_DECRYPT")
	}
	if s.Old == nil || s.Rollback || kind(s.Old) == kind(s.New) {
		return nil
	}
	out, err := s.Read(ctx, "kms:DescribeKey", resource.Values{"KeyId": s.ID}) // s.Old may be that of a failed update
	if err == nil && kind(out.Map("KeyMetadata")) != kind(s.New) {
		return resource.Failf("You cannot change the values of the KeySpec or KeyUsage properties of a key.")
	}
	return err
}

func addDefaultPolicy(_ context.Context, s *resource.Step, in resource.Values) error {
	if in["Policy"] == nil {
		in["Policy"] = resource.Values{"Version": "2012-10-17", "Id": "key-default-1", "Statement": []any{resource.Values{
			"Sid": "Enable IAM User Permissions", "Effect": "Allow", "Action": "kms:*", "Resource": "*",
			"Principal": resource.Values{"AWS": cloud.RootARN(s.Account)}}}}
	}
	return nil
}

// setState returns the setter that either enables or disables a key.
func setState(enable bool) func(context.Context, *resource.Step) error {
	return func(ctx context.Context, s *resource.Step) error {
		switch enabled := s.New["Enabled"] == nil || s.New.Bool("Enabled"); {
		case enabled != enable || enabled && s.Old == nil:
			return nil
		case enabled:
			return s.Do(ctx, "kms:EnableKey", resource.Values{"KeyId": s.ID})
		}
		return s.Do(ctx, "kms:DisableKey", resource.Values{"KeyId": s.ID})
	}
}

// setRotation makes no call that changes nothing, because a disabled or asymmetric key would refuse it.
func setRotation(ctx context.Context, s *resource.Step) (err error) {
	in, now, days := resource.Values{"KeyId": s.ID}, resource.Values{}, 0
	if s.Old != nil {
		if now, err = s.Read(ctx, "kms:GetKeyRotationStatus", in); err != nil {
			return err
		}
	}
	if s.New.Bool("EnableKeyRotation") {
		days = s.New.Int("RotationPeriodInDays", 365)
	}
	switch days {
	case now.Int("RotationPeriodInDays", 0):
		return nil
	case 0:
		return s.Do(ctx, "kms:DisableKeyRotation", in)
	}
	in["RotationPeriodInDays"] = days
	return s.Do(ctx, "kms:EnableKeyRotation", in)
}

func actualKey(ctx context.Context, s *resource.Step, item resource.Values) error {
	in := resource.Values{"KeyId": s.ID}
	policy, err := s.Read(ctx, "kms:GetKeyPolicy", in)
	if err != nil {
		return err
	}
	rotation, err := s.Read(ctx, "kms:GetKeyRotationStatus", in)
	item["KeyPolicy"], item["EnableKeyRotation"] = policy["Policy"], rotation["KeyRotationEnabled"]
	item.Set("RotationPeriodInDays", rotation["RotationPeriodInDays"])
	return err
}

func checkKey(p resource.Values) []resource.Problem {
	found := p.Only("KeySpec", "SYMMETRIC_DEFAULT RSA_2048 RSA_3072 RSA_4096 ECC_NIST_P256 ECC_NIST_P384 ECC_NIST_P521 "+
		"ECC_NIST_EDWARDS25519 HMAC_224 HMAC_256 HMAC_384 HMAC_512")
	const window = "PendingWindowInDays" // KMS would refuse it only when the stack is deleted
	if days := p.Int(window, 0); p.Known(window) != "" && (days < 7 || days > 30) {
		found = append(found, resource.Problem{Path: window, Message: "must be from 7 to 30"})
	}
	return found
}
