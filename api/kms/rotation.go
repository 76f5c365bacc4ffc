package kms

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

type rotationInput struct {
	keyInput
	RotationPeriodInDays *int
}

func (in rotationInput) days() int { return valueOr(in.RotationPeriodInDays, kms.DefaultRotationDays) }

func (in rotationInput) conditionKeys() (authz.Keys, error) {
	return authz.Keys{{Name: "kms:RotationPeriodInDays", Values: []string{strconv.Itoa(in.days())}}}, nil
}

func enableKeyRotation(_ context.Context, rx store.Rx, k *kms.Key, in *rotationInput) (*empty, error) {
	if err := cmp.Or(checkRange("rotationPeriodInDays", in.days(), 90, 2560), k.CheckEnabled()); err != nil {
		return nil, err
	}
	k.SetRotation(in.days(), rx.Now())
	return &empty{}, nil
}

func disableKeyRotation(_ context.Context, rx store.Rx, k *kms.Key, _ *keyInput) (*empty, error) {
	k.SetRotation(0, rx.Now())
	return &empty{}, k.CheckEnabled()
}

type rotationStatus struct {
	KeyId                string
	KeyRotationEnabled   bool
	RotationPeriodInDays int     `json:",omitempty"`
	NextRotationDate     float64 `json:",omitempty"`
}

func getKeyRotationStatus(_ context.Context, _ store.Rx, k *kms.Key, _ *keyInput) (*rotationStatus, error) {
	if k.State == kms.PendingDeletion {
		return &rotationStatus{KeyId: k.ARN}, nil
	}
	return &rotationStatus{k.ARN, k.RotationDays != 0, k.RotationDays, epoch(k.NextRotation)}, nil
}

type keyIDOutput struct{ KeyId string }

func rotateKeyOnDemand(_ context.Context, rx store.Rx, k *kms.Key, _ *keyInput) (*keyIDOutput, error) {
	return &keyIDOutput{k.ARN}, cmp.Or(k.CheckEnabled(), k.RotateOnDemand(rx))
}

type (
	rotationsInput struct {
		keyPageInput
		IncludeKeyMaterial string
	}
	rotation struct {
		KeyId, KeyMaterialId, KeyMaterialState string
		RotationDate                           float64 `json:",omitempty"`
		RotationType                           string  `json:",omitempty"`
		number                                 int
	}
	rotationsOutput struct {
		Rotations []rotation
		pageOutput
	}
)

func listKeyRotations(ctx context.Context, _ store.Rx, k *kms.Key, in *rotationsInput) (*rotationsOutput, error) {
	all := make([]rotation, len(k.Materials))
	for i, m := range k.Materials {
		all[i] = rotation{k.ARN, k.MaterialID(i), "NON_CURRENT", epoch(m.Created), "AUTOMATIC", i}
		if m.OnDemand {
			all[i].RotationType = "ON_DEMAND"
		}
	}
	all[0].RotationDate, all[0].RotationType = 0, "" // the first material is no rotation
	all[len(all)-1].KeyMaterialState = "CURRENT"
	switch in.IncludeKeyMaterial {
	case "", "ROTATIONS_ONLY":
		all = all[1:]
	case "ALL_KEY_MATERIAL":
	default:
		return nil, cloud.Faultf("ValidationException", "IncludeKeyMaterial must be ALL_KEY_MATERIAL or ROTATIONS_ONLY.")
	}
	all, next, err := pageOf(ctx, &in.pageInput, all, func(r rotation) string { return fmt.Sprintf("%09d", r.number) })
	return &rotationsOutput{all, next}, err
}
