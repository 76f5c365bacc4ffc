package kms

import (
	"cmp"
	"context"
	"fmt"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/kms"
)

func rotationDays(in *wire.EnableKeyRotationInput) int {
	return cmp.Or(int(query.Val(in.RotationPeriodInDays)), kms.DefaultRotationDays)
}

func enableKeyRotation(
	_ context.Context, rx store.Rx, k *kms.Key, in *wire.EnableKeyRotationInput,
) (*wire.EnableKeyRotationOutput, error) {
	k.SetRotation(rotationDays(in), rx.Now())
	return nil, cmp.Or(k.CheckEnabled(), k.CheckRotatable())
}

func disableKeyRotation(
	_ context.Context, rx store.Rx, k *kms.Key, _ *wire.DisableKeyRotationInput,
) (*wire.DisableKeyRotationOutput, error) {
	k.SetRotation(0, rx.Now())
	return nil, cmp.Or(k.CheckEnabled(), k.CheckRotatable())
}

func getKeyRotationStatus(
	_ context.Context, _ store.Rx, k *kms.Key, _ *wire.GetKeyRotationStatusInput,
) (*wire.GetKeyRotationStatusOutput, error) {
	if k.State == kms.PendingDeletion || k.RotationDays == 0 {
		return &wire.GetKeyRotationStatusOutput{KeyId: &k.ARN, KeyRotationEnabled: new(false)}, nil
	}
	return &wire.GetKeyRotationStatusOutput{KeyId: &k.ARN, KeyRotationEnabled: new(true),
		RotationPeriodInDays: new(int64(k.RotationDays)), NextRotationDate: &k.NextRotation}, nil
}

func rotateKeyOnDemand(
	_ context.Context, rx store.Rx, k *kms.Key, _ *wire.RotateKeyOnDemandInput,
) (*wire.RotateKeyOnDemandOutput, error) {
	return &wire.RotateKeyOnDemandOutput{KeyId: &k.ARN}, cmp.Or(k.CheckEnabled(), k.RotateOnDemand(rx))
}

func listKeyRotations(
	ctx context.Context, _ store.Rx, k *kms.Key, in *wire.ListKeyRotationsInput,
) (*wire.ListKeyRotationsOutput, error) {
	if err := k.CheckRotatable(); err != nil && in.IncludeKeyMaterial != nil {
		return nil, err
	}
	var numbers []int
	for n := range k.Materials {
		if n > 0 || query.Val(in.IncludeKeyMaterial) == "ALL_KEY_MATERIAL" {
			numbers = append(numbers, n)
		}
	}
	numbers, err := service.PageOf(ctx, numbers, func(n *int) string { return fmt.Sprintf("%09d", *n) })
	return &wire.ListKeyRotationsOutput{Rotations: service.Convert(numbers, func(n *int) wire.RotationsListEntry {
		return describeRotation(k, *n)
	})}, err
}

func describeRotation(k *kms.Key, n int) wire.RotationsListEntry {
	e := wire.RotationsListEntry{KeyId: &k.ARN, KeyMaterialId: new(k.MaterialID(n)), KeyMaterialState: new("NON_CURRENT")}
	if n == len(k.Materials)-1 {
		*e.KeyMaterialState = "CURRENT"
	}
	if m := &k.Materials[n]; m.OnDemand {
		e.RotationDate, e.RotationType = &m.Created, new("ON_DEMAND")
	} else if n > 0 { // the first material is no rotation
		e.RotationDate, e.RotationType = &m.Created, new("AUTOMATIC")
	}
	return e
}
