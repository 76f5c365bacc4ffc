package check

import (
	"regexp"
	"strings"
	"testing"
)

// TestDataIsDeletedThroughTheBin keeps services from going around ec2.EndVolume, EndSnapshot and DeregisterImage.
func TestDataIsDeletedThroughTheBin(t *testing.T) {
	t.Parallel()
	destroys := regexp.MustCompile(`\b(Volumes|Snapshots|Images)\.Delete\(ctx, \w*\.?[tT]x|[^=!]= cloud\.VolumeDeleting`)
	allowed := map[string]string{
		"api/serviceguest/volume.go":        "RDS deletes its own seeds and expired backups for good",
		"store/module/rds/snapshot.go":      "its Snapshots are RDS's rows, and the caller ends their disk",
		"roles/frontend/control/volume.go":  "the node has deleted the data",
		"roles/frontend/storage/storage.go": "the volume server has deleted the data",
		"roles/replay/guest.go":             "it stands in for the volume server",
	}
	handWritten(t, func(name string, src []byte) {
		if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "store/module/ec2/") {
			return
		}
		if _, ok := allowed[name]; destroys.Match(src) != ok {
			t.Errorf("%s: destroys data without the Recycle Bin = %v, but allowed = %v", name, !ok, ok)
		}
	})
}
