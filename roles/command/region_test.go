package command

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"eucad/roles/config"
	"eucad/store/sql/sqlite"
)

func TestCloudKeepsItsRegion(t *testing.T) {
	c := newCloud(t, "--region", "us-east-2")
	c.ec2("Action=DescribeSubnets")
	c.args = slices.Clip(c.args[:slices.Index(c.args, "--region")])
	// Earlier releases recorded the region only in the file, or nowhere.
	for _, tt := range []struct{ inStore, inFile bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		c.stop()
		db, err := sqlite.Open(filepath.Join(c.dir, "eucad.db"), 0)
		if err == nil {
			err = errors.Join(db.Exec(`DELETE FROM setting WHERE key = 'region' AND NOT ?`, tt.inStore), db.Close())
		}
		if err == nil && !tt.inFile {
			err = os.Remove(filepath.Join(c.dir, "region"))
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		err = Run(ctx, append(c.args, "--region", "eucad-1"), io.Discard, program)
		cancel()
		if wrong, ok := errors.AsType[*config.RegionError](err); !ok || wrong.Stored != "us-east-2" {
			t.Fatalf("%+v: a start in another region: %v", tt, err)
		}
		if c.start(); c.cred.Region != "us-east-2" {
			t.Fatalf("%+v: without --region, the region is %s", tt, c.cred.Region)
		}
	}
}
