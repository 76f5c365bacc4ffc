package backup

import (
	"testing"

	"eucad/store"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

func TestRestoreKeepsNewerGuestCA(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	put := func(ca authority.State, err error) authority.State {
		must(t, err)
		f.change(func(tx store.Tx) error { return ec2.PutGuestCA(ctx, tx, ca) })
		return ca
	}
	first := put(authority.NewGuests())
	backup := f.backUp(day)
	restores := func(want authority.State) {
		t.Helper()
		f.restore(backup, "")
		f.change(func(tx store.Tx) error {
			got, ok, err := ec2.GuestCA(ctx, tx.Rx)
			if !ok || !got.Key.Equal(want.Key) {
				t.Errorf("the restored CA is not %s", want.Cert.Subject)
			}
			return err
		})
	}
	put(authority.NewGuests()) // unrelated
	restores(first)
	restores(put(put(first.Begin(authority.Guests)).Finish(), nil))
}
