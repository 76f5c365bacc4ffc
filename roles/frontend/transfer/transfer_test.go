package transfer

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

const account = "111122223333"

// begin adds an import, and returns its id.
func begin(t *testing.T, db *store.DB) string {
	t.Helper()
	row := cloud.Transfer{AccountID: account, Bucket: "disks", Key: "a"}
	err := db.Write(t.Context(), func(tx store.Tx) error {
		return ec2.AddTransfer(t.Context(), tx, cloud.ImportSnapshot,
			&row)
	})
	if err != nil {
		t.Fatal(err)
	}
	return row.ID
}

func find(t *testing.T, db *store.DB, id string) (row cloud.Transfer) {
	t.Helper()
	err := db.Read(t.Context(), func(rx store.Rx) (err error) {
		row, err = ec2.Transfers.Get(t.Context(), rx, account, id)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return row
}

func openDB(t *testing.T) *store.DB {
	t.Helper()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err == nil {
		err = db.Write(t.Context(), func(tx store.Tx) error {
			return store.Accounts.Put(t.Context(), tx, cloud.Account{ID: account, Name: "alice"})
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func openObject(context.Context, string, string, string) (io.ReadCloser, int64, error) {
	return io.NopCloser(strings.NewReader("disk")), 4, nil
}

// What is wrong with a file ends its transfer. What is wrong with the cloud is tried again, for
// some time.
func TestEnds(t *testing.T) {
	for _, tt := range []struct {
		name        string
		fail        error
		times       int // it fails
		state, says string
		after       time.Duration // at least
	}{
		{"whole", nil, 0, cloud.TransferCompleted, "", 0},
		{"no disk", cloud.Faultf("InvalidParameterValue", "The image is encrypted."), 1, cloud.TransferDeleted,
			"ClientError: The image is encrypted.", 0},
		{"a full disk for a while", syscall.ENOSPC, 3, cloud.TransferCompleted, "", 2 * time.Minute},
		{"a failover of the S3 backend", cloud.Faultf("ServiceUnavailable", "Try again."), 3, cloud.TransferCompleted, "",
			2 * time.Minute},
		{"a full disk for long", syscall.ENOSPC, 1000, cloud.TransferDeleted, "ServerError: ", tryFor},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := openDB(t)
				defer db.Close()
				tries := 0
				m := New(db, Options{Open: openObject, Import: func(_ context.Context, r io.Reader, size int64, _ string,
					say Progress) (Content, error) {
					say("reading", size, size)
					if tries++; tries <= tt.times {
						return Content{}, tt.fail
					}
					return Content{Hash: "c0de", SizeBytes: 3 << 30}, nil
				}})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go m.Run(ctx)
				id, start := begin(t, db), time.Now()
				for find(t, db, id).State == cloud.TransferActive && time.Since(start) < 3*tryFor {
					time.Sleep(10 * time.Second)
				}
				row := find(t, db, id)
				if row.State != tt.state || !strings.HasPrefix(row.Message, tt.says) || (row.SnapshotID != "") != (tt.says == "") {
					t.Errorf("it ended as %+v", row)
				}
				if took := time.Since(start); took < tt.after || took > 2*tt.after+time.Minute {
					t.Errorf("it took %v and %d tries", took, tries)
				}
				cancel()
				synctest.Wait()
			})
		})
	}
}

// A process that ends leaves a transfer to the next one. One that is cancelled stops at once,
// and then comes the account's next.
func TestGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := openDB(t)
		defer db.Close()
		var broken atomic.Int32 // imports that would have gone on for ever
		m := func() *Mover {
			return New(db, Options{Open: openObject, Import: func(ctx context.Context, _ io.Reader, _ int64, _ string,
				say Progress) (Content, error) {
				say("converting", 1, 2)
				<-ctx.Done()
				broken.Add(1)
				return Content{}, ctx.Err()
			}})
		}
		id, next := begin(t, db), begin(t, db)
		if next < id { // they are taken in this order
			id, next = next, id
		}
		for range 2 {
			ctx, cancel := context.WithCancel(t.Context())
			go m().Run(ctx)
			time.Sleep(time.Second)
			if row := find(t, db, id); row.Percent != 70 || row.Message != "converting" {
				t.Errorf("it is %+v", row)
			}
			if row := find(t, db, next); row.Message != "pending" {
				t.Errorf("the next one is %+v", row)
			}
			cancel()
			synctest.Wait()
		}
		ctx, cancel := context.WithCancel(t.Context())
		go m().Run(ctx)
		time.Sleep(time.Second)
		err := db.Write(ctx, func(tx store.Tx) error {
			row, _, err := ec2.Transfers.Find(ctx, tx, id)
			return errors.Join(err, ec2.EndTransfer(ctx, tx, &row, cloud.TransferDeleted, "user cancelled"),
				ec2.Transfers.Put(ctx, tx, row))
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if got := broken.Load(); got != 3 {
			t.Errorf("%d imports were broken off", got)
		}
		if row := find(t, db, next); row.Message != "converting" {
			t.Errorf("the next one is %+v", row)
		}
		cancel()
		synctest.Wait()
		if row := find(t, db, id); row.State != cloud.TransferDeleted || row.Message != "user cancelled" {
			t.Errorf("it ended as %+v", row)
		}
	})
}

func TestExportNamesOmittedDisks(t *testing.T) {
	db, ctx := openDB(t), t.Context()
	defer db.Close()
	row := cloud.Transfer{AccountID: account, ImageID: "ami-1"}
	err := db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(ec2.AddTransfer(ctx, tx, cloud.ExportImage, &row),
			ec2.Images.Put(ctx, tx, cloud.Image{ID: row.ImageID, AccountID: account, RootDevice: "/dev/sda1",
				Mappings: []cloud.ImageMapping{{Device: "/dev/sdf", SnapshotID: "snap-1"}, {Device: "/dev/sdg", SizeGiB: 1}}}))
	})
	m := New(db, Options{Export: func(context.Context, cloud.Transfer, string, []byte, Progress) error { return nil }})
	if err := errors.Join(err, m.export(ctx, row)); err != nil {
		t.Fatal(err)
	}
	if row = find(t, db, row.ID); row.State != cloud.TransferCompleted || !strings.Contains(row.Message, "not /dev/sdf.") {
		t.Errorf("it ended as %+v", row)
	}
}
