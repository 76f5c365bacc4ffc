package transfer

import (
	"context"
	"io"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// The first container's file is safe from garbage collection while the second is read, but not once that has failed.
func TestSecondContainerFails(t *testing.T) {
	t.Parallel()
	db, ctx := openDB(t), t.Context()
	defer db.Close()
	wantUsed := func(want bool) {
		t.Helper()
		var used bool
		err := db.Read(ctx, func(rx store.Rx) (err error) { used, err = ec2.HashUsed(ctx, rx, "first-hash"); return err })
		if err != nil || used != want {
			t.Errorf("used = %v, error = %v, want %v", used, err, want)
		}
	}
	m := New(db, Options{Open: openObject,
		Import: func(_ context.Context, _ io.Reader, _ int64, kind string, _ Progress) (Content, error) {
			if kind != "data" {
				return Content{Hash: "first-hash", SizeBytes: 1}, nil
			}
			wantUsed(true)
			return Content{}, cloud.Faultf("InvalidParameterValue", "The file is empty.")
		}})
	task := cloud.Transfer{AccountID: account, More: []cloud.TransferDisk{{Key: "b", Format: "RAW"}}}
	err := db.Write(ctx, func(tx store.Tx) error { return ec2.AddTransfer(ctx, tx, cloud.ImportImage, &task) })
	if err == nil {
		err = m.do(ctx, task)
	}
	if got := find(t, db, task.ID); err != nil || !strings.HasSuffix(got.Message, "container 2 (b): The file is empty.") {
		t.Errorf("task = %+v, error = %v", got, err)
	}
	wantUsed(false)
}
