package ec2

import (
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestImportedImageMatchesItsFirmware(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), t.Context()
	for _, tt := range []struct {
		task   cloud.Transfer
		disk   cloud.Imported
		uefi   bool
		notice string
	}{
		{cloud.Transfer{}, cloud.Imported{NoUEFI: true}, false, ""},
		{cloud.Transfer{}, cloud.Imported{NoBIOS: true}, true, "so the boot mode is uefi"},
		{cloud.Transfer{BIOS: true}, cloud.Imported{NoBIOS: true}, false, "boots only with UEFI"},
		{cloud.Transfer{UEFI: true}, cloud.Imported{NoUEFI: true}, true, "no EFI system partition"},
		{cloud.Transfer{}, cloud.Imported{NoBIOS: true, NoUEFI: true}, false, "need a kernel image"},
		{cloud.Transfer{}, cloud.Imported{UEFI: true, Skipped: []string{"a.nvram"}}, true, `not "a.nvram"`},
		{cloud.Transfer{BIOS: true}, cloud.Imported{UEFI: true}, false, ""},
	} {
		task := tt.task
		task.ID, task.AccountID = cloud.NewID(cloud.ImportImage), "a"
		tt.disk.Hash, tt.disk.SizeBytes = "c0de", 1<<30
		var m cloud.Image
		err := db.Write(ctx, func(tx store.Tx) (err error) {
			if err = FinishImport(ctx, tx, &task, tt.disk); err == nil {
				m, err = Images.Get(ctx, tx, "a", task.ImageID)
			}
			return err
		})
		if err != nil || m.UEFI != tt.uefi || !strings.Contains(task.Message, tt.notice) ||
			tt.notice == "" && task.Message != "" {
			t.Errorf("%+v: UEFI = %v, message = %q, error = %v", tt.task, m.UEFI, task.Message, err)
		}
	}
}
