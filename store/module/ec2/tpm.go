package ec2

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// A TPM is the non-volatile state of an instance's TPM. A launch stores the zero value, so that a new TPM can be told
// from a lost one.
type TPM struct {
	Version TPMVersion
	Data    []byte // encrypted under TPMKey
}

// A TPMVersion is a hyper.TPMVersion.
type TPMVersion struct{ Generation, Serial int64 }

// ErrTPMLost is in the chain of the error for a TPM state that cannot be used.
var ErrTPMLost = errors.New("the stored TPM state is missing or damaged")

// TPMKey returns the key under which nodes encrypt an instance's TPM state. It is derived from the store's key, so that
// an instance which is newer than a restored backup can be adopted with its TPM.
func TPMKey(rx store.Rx, instance string) []byte {
	return rx.DeriveKey("tpm key " + instance)
}

// ReadTPM returns an instance's TPM state. The Version of a damaged one is still set.
func ReadTPM(ctx context.Context, rx store.Rx, instance string) (t TPM, err error) {
	var sealed []byte
	err = rx.Row(ctx, `SELECT generation, serial, data FROM tpm WHERE id = ?`, instance).
		Scan(&t.Version.Generation, &t.Version.Serial, &sealed)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return t, err
	}
	if t.Data, err = rx.Unseal(sealed, "tpm "+instance); err != nil {
		return t, fmt.Errorf("instance %s: %w", instance, ErrTPMLost)
	}
	return t, nil
}

// PutTPM replaces an instance's TPM state. It adds nothing to the change feed, because nodes ask for it.
func PutTPM(ctx context.Context, tx store.Tx, instance string, t TPM) error {
	return tx.Exec(ctx, `INSERT INTO tpm (id, generation, serial, data) VALUES (?, ?, ?, ?) ON CONFLICT (id)
		DO UPDATE SET generation = excluded.generation, serial = excluded.serial, data = excluded.data`,
		instance, t.Version.Generation, t.Version.Serial, tx.Seal(t.Data, "tpm "+instance))
}

func deleteTPM(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if !i.TPM {
		return nil
	}
	return tx.Exec(ctx, `DELETE FROM tpm WHERE id = ?`, i.ID)
}

// keepNewerTPMs gives a restored store the newest readable TPM states. Volumes are not rolled back, and may need keys
// that were sealed later.
func keepNewerTPMs(ctx context.Context, r *store.Restoration) error {
	tx := r.Tx
	ids, err := tx.Column(ctx, `SELECT id FROM tpm`)
	r.ReadNewest(func(c *sqlite.Conn) (damage error) {
		for n := 0; err == nil && n < len(ids); n++ {
			t, unreadable := replacedTPM(tx.Rx, c, ids[n])
			if damage = cmp.Or(damage, unreadable); unreadable == nil {
				err = tx.Exec(ctx, `UPDATE tpm SET generation = ?1, serial = ?2, data = ?3
					WHERE id = ?4 AND (generation, serial) < (?1, ?2)`,
					t.Version.Generation, t.Version.Serial, tx.Seal(t.Data, "tpm "+ids[n]), ids[n])
			}
		}
		return damage
	})
	return err
}

func replacedTPM(rx store.Rx, c *sqlite.Conn, instance string) (t TPM, err error) {
	err = c.Row(`SELECT generation, serial, data FROM tpm WHERE id = ?`, instance).
		Scan(&t.Version.Generation, &t.Version.Serial, &t.Data)
	if err == nil {
		t.Data, err = rx.Unseal(t.Data, "tpm "+instance)
	}
	return t, err
}
