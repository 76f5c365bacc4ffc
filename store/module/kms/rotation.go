package kms

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// DefaultRotationDays is the period of AWS managed keys, and of others unless their owner chooses one.
const DefaultRotationDays = 365

const (
	maxOnDemand  = 25 // rotations of a key, as on AWS
	materialSize = 32
)

// A Material is the secret of one rotation of a key.
type Material struct {
	Sealed   []byte
	Created  time.Time
	OnDemand bool `json:",omitempty"`

	// Alternates only decrypt. A key that is rotated after a restore has lost a rotation gives its number to new
	// material, and a later restore may bring the two together.
	Alternates [][]byte `json:",omitempty"`
}

func (k *Key) sealLabel(rotation uint32) string {
	return "KMS key " + k.ID + "/" + strconv.Itoa(int(rotation)) + k.Spec + k.Usage
}

func (k *Key) addMaterial(rx store.Rx, onDemand bool) {
	secret := make([]byte, materialSize)
	rand.Read(secret)
	sealed := rx.Seal(secret, k.sealLabel(uint32(len(k.Materials))))
	k.Materials = append(k.Materials, Material{Sealed: sealed, Created: rx.Now(), OnDemand: onDemand})
}

func (k *Key) material(rx store.Rx, rotation uint32) ([]byte, error) {
	if int64(rotation) >= int64(len(k.Materials)) {
		return nil, errors.New("the key material is missing")
	}
	return rx.Unseal(k.Materials[rotation].Sealed, k.sealLabel(rotation))
}

// CheckRotatable returns a Fault unless k is of the kind that rotates.
func (k *Key) CheckRotatable() error {
	if k.Kind() != DefaultKind {
		return cloud.Faultf("UnsupportedOperationException", "A key with the spec %s cannot be rotated.", k.Spec)
	}
	return nil
}

// SetRotation sets the period of automatic rotation; 0 turns it off. A new period counts from the start of
// the current one.
func (k *Key) SetRotation(days int, now time.Time) {
	start := now
	if k.RotationDays != 0 {
		start = k.NextRotation.Add(-time.Duration(k.RotationDays) * day)
	}
	k.RotationDays, k.NextRotation = days, time.Time{}
	if days != 0 {
		k.NextRotation = start.Add(time.Duration(days) * day)
	}
}

// RotateOnDemand adds new material without changing the schedule of automatic rotation.
func (k *Key) RotateOnDemand(rx store.Rx) error {
	if err := k.CheckRotatable(); err != nil {
		return err
	}
	used := 0
	for _, m := range k.Materials {
		if m.OnDemand {
			used++
		}
	}
	if used >= maxOnDemand {
		return cloud.Faultf("LimitExceededException", "The limit of %d on-demand rotations has been reached for %s.",
			maxOnDemand, k.ARN)
	}
	k.addMaterial(rx, true)
	return nil
}

// MaterialID returns the public identifier of an element of k.Materials. It does not depend on the secret.
func (k *Key) MaterialID(rotation int) string {
	sum := sha256.Sum256([]byte(k.sealLabel(uint32(rotation))))
	return hex.EncodeToString(sum[:])
}
