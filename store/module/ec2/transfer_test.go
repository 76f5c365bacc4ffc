package ec2

import (
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// The file of an import stays for as long as a snapshot is made of it: encrypted, that takes its
// time, also where a cloud was upgraded meanwhile.
func TestImportNeedsFile(t *testing.T) {
	ctx := t.Context()
	file := storeBefore(t, "0023_transfer.sql", `INSERT INTO snapshot (id, account_id, hash, at_work, body) VALUES
		('snap-1', 'a', '', 1, '{"ID":"snap-1","AccountID":"a","State":"pending","CopyOf":"0ld","PlainCopy":true}'),
		('snap-2', 'a', '', 1, '{"ID":"snap-2","AccountID":"a","State":"pending","VolumeID":"vol-1"}')`)
	db, err := store.Open(file, store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx store.Tx) error {
		row := cloud.Transfer{AccountID: "a", Encrypt: true}
		if err := AddTransfer(ctx, tx, cloud.ImportImage, &row); err != nil {
			return err
		}
		if err := FinishImport(ctx, tx, &row, cloud.Imported{Hash: "c0de", SizeBytes: 3 << 30}); err != nil {
			return err
		}
		m, _, err := Images.Find(ctx, tx, row.ImageID)
		if err != nil || m.State != cloud.ImagePending || m.Hash != "" || !m.Mappings[0].Encrypted {
			t.Errorf("the image is %+v, %v", m, err)
		}
		for _, hash := range []string{"0ld", "c0de"} {
			if used, err := HashUsed(ctx, tx.Rx, hash); err != nil || !used {
				t.Errorf("%s is used: %v, %v", hash, used, err)
			}
		}
		s, _, err := Snapshots.Find(ctx, tx, row.SnapshotID)
		if err != nil {
			return err
		}
		s.State, s.CopyOf = cloud.SnapshotCompleted, ""
		if err := Snapshots.Put(ctx, tx, s); err != nil {
			return err
		}
		if used, err := HashUsed(ctx, tx.Rx, "c0de"); err != nil || used {
			t.Errorf("once it is encrypted, the file is used: %v, %v", used, err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTransfersMost(t *testing.T) {
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx store.Tx) error {
		for range transfersMost {
			if err := AddTransfer(ctx, tx, cloud.ImportSnapshot, &cloud.Transfer{AccountID: "a"}); err != nil {
				return err
			}
		}
		return AddTransfer(ctx, tx, cloud.ExportImage, &cloud.Transfer{AccountID: "b"})
	})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		return AddTransfer(ctx, tx, cloud.ExportImage, &cloud.Transfer{AccountID: "a"})
	})
	if cloud.FaultCode(err) != "ResourceLimitExceeded" {
		t.Errorf("one more: %v", err)
	}
}
