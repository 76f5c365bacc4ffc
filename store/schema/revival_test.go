package schema

import (
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/delivery"
	"eucad/store/module/iam"
	"eucad/store/module/kms"
	"eucad/store/module/logs"
	"eucad/store/module/secretsmanager"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
	"eucad/store/traffic/traffictest"
)

const revivedAccount = "123456789012"

// reviveEverything returns the revival of an account that has a row in each table. edit gets a pointer to each.
func reviveEverything(t *testing.T, edit func(tx store.Tx, row any)) (v *store.Revival) {
	ctx := t.Context()
	inNewStore(t, func(tx store.Tx) (err error) {
		for _, table := range allTables(Modules()) {
			row := table.newRow(revivedAccount)
			edit(tx, row.Addr().Interface())
			if _, err := table.call(ctx, tx, "Put", row); err != nil {
				return err
			}
		}
		v, err = tx.ReadRevival(ctx, store.AccountItem, revivedAccount)
		return err
	})
	return v
}

func inNewStore(t *testing.T, write func(store.Tx) error) {
	t.Helper()
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "eucad.db"))
	if err == nil {
		err = errors.Join(db.Write(t.Context(), write), db.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRevivedAccountHasNoGrantsOrOrders(t *testing.T) {
	v := reviveEverything(t, func(tx store.Tx, row any) {
		switch row := row.(type) {
		case *cloud.Account:
			row.DeleteAt, row.Metadata.Tokens = tx.Now(), "required"
		case *kms.Key:
			row.State, row.Deletion = kms.PendingDeletion, tx.Now()
		case *secretsmanager.Secret:
			row.Expires, row.Policy = tx.Now(), `{"Statement": {"Effect": "Allow"}}`
		case *logs.Group:
			row.RetentionDays, row.Protected = 1, true
		}
	})
	// These are disabled or unattached, or only restrict.
	harmless := []store.Kind{"kms_key", iam.Policies.Kind, iam.AccountPolicies.Kind, iam.AccountSettings.Kind}
	for _, table := range allTables(Modules()) {
		returns := v.Returning[table.kind] > 0
		if revocableTable.MatchString(string(table.kind)) && returns != slices.Contains(harmless, table.kind) {
			t.Errorf("%s: returns = %t", table.kind, returns)
		}
	}
	key, secret := store.RevivedRows[*kms.Key](v)[0], store.RevivedRows[*secretsmanager.Secret](v)[0]
	group := store.RevivedRows[*logs.Group](v)[0]
	for row, ok := range map[any]bool{
		v.Account: v.Account.Suspended && v.Account.DeleteAt.IsZero() && v.Account.Metadata.Tokens == "required",
		key:       key.State == kms.Disabled && key.Deletion.IsZero(),
		secret:    secret.Expires.IsZero() && secret.Policy == "",
		group:     group.RetentionDays == 0 && group.Protected,
	} {
		if !ok {
			t.Errorf("a %s returns as %+v", reflect.TypeOf(row), row)
		}
	}
}

func TestRevivalLeavesTakenNames(t *testing.T) {
	ctx, v := t.Context(), reviveEverything(t, func(store.Tx, any) {})
	inNewStore(t, func(tx store.Tx) error {
		err := errors.Join(store.Accounts.Put(ctx, tx, *v.Account),
			iam.Aliases.Put(ctx, tx, iam.Alias{AccountID: "other", Name: revivedAccount}))
		taken, applyErr := v.Apply(ctx, tx)
		if want := []string{"iam account alias " + revivedAccount}; !slices.Equal(taken, want) {
			t.Errorf("taken = %q, want %q", taken, want)
		}
		return errors.Join(err, applyErr)
	})
}

// The invariants, which include the charges, are checked when the test ends.
func TestImportReplacesAQueue(t *testing.T) {
	const count = 1100 // several transactions
	ctx, dir, q := t.Context(), t.TempDir(), &sqs.Queue{ID: "queue", AccountID: revivedAccount}
	err := Messages().Create(dir)
	from, to := Messages().OpenCopy(dir), traffictest.Open(t, Messages().Modules...)
	defer from.Close()
	err = errors.Join(err, from.Write(ctx, func(tx traffic.Tx) (err error) {
		for n := 0; n < count && err == nil; n++ {
			_, err = q.Send(tx, &sqs.Message{Data: []byte("data")}, "", 0, &cloud.Limits{Unlimited: true})
		}
		return errors.Join(err, tx.Exec(`UPDATE sqs_message SET sent = 1`))
	}))
	s := traffic.Selection{Account: q.AccountID, ID: q.ID}
	err = errors.Join(err, to.Import(ctx, from, s), to.Import(ctx, from, s), to.Read(ctx, func(rx traffic.Rx) error {
		b, err := q.Backlog(rx)
		if b.Messages != count || b.Oldest <= 1 {
			t.Errorf("backlog = %+v, want %d messages whose retention starts again", b, count)
		}
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
}

func TestRestoredDatabaseDeliversNothing(t *testing.T) {
	ctx, db := t.Context(), traffictest.Open(t, Messages().Modules...)
	var lanes []delivery.Lane
	err := errors.Join(db.Write(ctx, func(tx traffic.Tx) error {
		return delivery.Add(tx, revivedAccount, traffic.NoLimit, []delivery.New{{Lane: "withdrawn", Body: []byte("data")}})
	}), db.CancelOrders(ctx), db.Read(ctx, func(rx traffic.Rx) (err error) {
		lanes, err = delivery.Lanes(rx)
		return err
	}))
	if err != nil || len(lanes) > 0 {
		t.Errorf("lanes = %v, %v; want none", lanes, err)
	}
}
