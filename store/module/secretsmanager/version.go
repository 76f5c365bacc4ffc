package secretsmanager

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// The staging labels that Secrets Manager moves itself.
const (
	Current  = "AWSCURRENT"
	Previous = "AWSPREVIOUS"
	Pending  = "AWSPENDING"
)

const (
	maxStages    = 20  // of a secret, as on AWS
	keptVersions = 100 // as on AWS, which keeps further ones for a day
	maxVersions  = 150
	day          = 24 * time.Hour
)

// A Version describes one value of a secret.
type Version struct {
	ID       string
	Binary   bool   `json:",omitempty"`
	KeyARN   string `json:",omitempty"` // "" for the AWS managed key
	Created  time.Time
	Accessed time.Time `json:",omitzero"` // the day
}

// A value has a row of its own, so that a call reads only the one that it needs.
type value struct {
	ID, AccountID string
	Ciphertext    []byte
}

func (s *Secret) value(v *Version, ciphertext []byte) value {
	return value{"value:" + s.ARN + ":" + v.ID, s.AccountID, ciphertext}
}

// EncryptionContext returns the context with which KMS encrypts a version.
func (s *Secret) EncryptionContext(versionID string) map[string]string {
	return map[string]string{"SecretARN": s.ARN, "SecretVersionId": versionID}
}

// Ciphertext returns the encrypted value of v. A missing one is empty, which KMS reports as damaged.
func (s *Secret) Ciphertext(ctx context.Context, r store.Reader, v *Version) ([]byte, error) {
	row, _, err := values.Find(ctx, r, s.value(v, nil).ID)
	return row.Ciphertext, err
}

// PutCiphertext stores the encrypted value of v.
func (s *Secret) PutCiphertext(ctx context.Context, tx store.Tx, v *Version, ciphertext []byte) error {
	return values.Put(ctx, tx, s.value(v, ciphertext))
}

// Version returns the version with that ID, or nil.
func (s *Secret) Version(id string) *Version {
	for _, v := range s.Versions {
		if v.ID == id {
			return v
		}
	}
	return nil
}

// StagesOf returns the staging labels of a version, sorted. A deprecated version has none.
func (s *Secret) StagesOf(id string) (stages []string) {
	for stage, version := range s.Stages {
		if version == id {
			stages = append(stages, stage)
		}
	}
	slices.Sort(stages)
	return stages
}

// MoveStages attaches staging labels to a version. The version that loses Current gets Previous.
func (s *Secret) MoveStages(id string, stages ...string) error {
	if old := s.Stages[Current]; old != "" && old != id && slices.Contains(stages, Current) {
		s.Stages[Previous] = old
	}
	for _, stage := range stages {
		s.Stages[stage] = id
	}
	if len(s.Stages) > maxStages {
		return cloud.Faultf(limitExceeded, "The versions of a secret can have at most %d staging labels.", maxStages)
	}
	return nil
}

// AddVersion adds v, which becomes Current if it is the first or has no other labels. The caller stores s.
func (s *Secret) AddVersion(ctx context.Context, tx store.Tx, v *Version, stages []string) error {
	if len(stages) == 0 || len(s.Versions) == 0 {
		stages = append(stages, Current)
	}
	if slices.Contains(stages, Current) && s.Stages[Pending] == s.Stages[Current] {
		delete(s.Stages, Pending) // that rotation is complete
	}
	if slices.Contains(stages, Current) {
		s.Rotation.Postpone(tx.Now())
	}
	v.Created = tx.Now()
	s.Versions = append(s.Versions, v)
	return cmp.Or(s.MoveStages(v.ID, stages...), s.prune(ctx, tx))
}

// prune deletes the oldest deprecated versions beyond keptVersions.
func (s *Secret) prune(ctx context.Context, tx store.Tx) (err error) {
	excess := len(s.Versions) - keptVersions
	s.Versions = slices.DeleteFunc(s.Versions, func(v *Version) bool {
		if err != nil || excess <= 0 || tx.Now().Sub(v.Created) < day || s.StagesOf(v.ID) != nil {
			return false
		}
		excess, err = excess-1, values.Delete(ctx, tx, s.value(v, nil))
		return true
	})
	if err == nil && len(s.Versions) > maxVersions {
		return cloud.Faultf(limitExceeded, "A secret can have at most %d versions, and each is kept for at least 24 hours.",
			maxVersions)
	}
	return err
}

// AccessedToday reports whether RecordAccess would change nothing.
func (v *Version) AccessedToday(rx store.Rx) bool { return v.Accessed.Equal(rx.Now().Truncate(day)) }

// RecordAccess notes that a version was read today, if it still exists. That does not count as a change.
func RecordAccess(ctx context.Context, tx store.Tx, arn, versionID string) error {
	s, _, err := Find(ctx, tx, arn)
	v := s.Version(versionID)
	if err != nil || v == nil {
		return err
	}
	s.Accessed = tx.Now().Truncate(day)
	v.Accessed = s.Accessed
	return cmp.Or(secrets.Put(ctx, tx, *s), tx.Exec(ctx,
		`UPDATE secretsmanager_secret SET accessed = ?1 WHERE id = ?2 AND accessed <> ?1`, s.sortKey(s.Accessed), arn))
}
