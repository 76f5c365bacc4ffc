package rds

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
	"eucad/store/storetest"
)

// withPacks calls test with a server that is not simulated, in a cloud with PostgreSQL 16.4 and 17.2 and MySQL 8.0.33.
func withPacks(t *testing.T, test func(context.Context, *server, store.Rx)) {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx, s := t.Context(), &server{Options{Guests: serviceguest.New(serviceguest.Options{})}}
	err = db.Write(ctx, func(tx store.Tx) error {
		for name, version := range map[string]string{cloud.BasePack: "1", "postgres16": "16.4", "postgres17": "17.2",
			"mysql8.0": "8.0.33"} {
			err := ec2.PutPack(ctx, tx, cloud.Pack{Name: name, Version: version, Image: cloud.PackFile{Hash: name}})
			if err != nil {
				return err
			}
		}
		test(ctx, s, tx.Rx)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestVersionsFollowThePacks(t *testing.T) {
	withPacks(t, func(ctx context.Context, s *server, rx store.Rx) {
		for _, tt := range []struct{ engine, requested, reported, refusal string }{
			{"postgres", "", "17.2", ""},
			{"postgres", "16", "16.4", ""},
			{"postgres", "16.1", "16.1", ""},
			{"postgres", "16.10", "16.4", ""},
			{"aurora-postgresql", "16.6", "16.4", ""},
			{"mysql", "8.0.40", "8.0.33", ""},
			{"aurora-mysql", "", "8.0.mysql_aurora.3.05.2", ""},
			{"aurora-mysql", "8.0.mysql_aurora.3.10.0", "8.0.mysql_aurora.3.10.0", ""},
			{"mysql", "8.0.mysql_aurora.3.10.0", "", "Cannot find version"},
			{"postgres", "18", "", "eucad pack import postgres18.pack"},
		} {
			d := rds.Data{Engine: tt.engine}
			switch err := s.chooseVersion(ctx, rx, &d, tt.requested); {
			case err != nil && (cloud.FaultCode(err) != invalidCombination || tt.refusal == "" ||
				!strings.Contains(err.Error(), tt.refusal)):
				t.Errorf("%v: %v", tt, err)
			case err == nil && versionOf(&d) != tt.reported:
				t.Errorf("%v: it reports %s", tt, versionOf(&d))
			}
		}
		if offers, err := s.listOffers(ctx, rx, new("postgres"), new("16.5")); offers != nil || err != nil {
			t.Errorf("a version that is newer than the pack is offered: %v, %v", offers, err)
		}

		for requested, want := range map[string]bool{"16.1": false, "16.2": false, "16": false, "16.3": true} {
			d := rds.Data{Engine: "postgres", Pack: "postgres16", Running: "16.2"}
			if got, err := s.requestVersion(ctx, rx, &d, requested); got != want || err != nil || d.Running != "16.2" {
				t.Errorf("a request for %s needs an upgrade: %t, %v", requested, got, err)
			}
		}

		for written, code := range map[string]string{"16.2": "", "16.4": "", "16.10": "InvalidRestoreFault"} {
			backup := rds.Snapshot{Data: rds.Data{Engine: "postgres", Pack: "postgres16", Running: written}}
			from := restore{snapshot: backup, original: &rds.Database{}}
			d, prepare := s.restored(ctx, rx, rds.TypeInstance, from, &request{})
			if err := prepare(); cloud.FaultCode(err) != code || err == nil && d.Running != "16.4" {
				t.Errorf("a backup of %s is restored onto %s: %v", written, d.Running, err)
			}
		}
	})
}
