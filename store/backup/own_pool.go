package backup

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/base/marker"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A cloud refuses an empty volume pool, because its disk may only be unmounted. That doubt does not apply to a pool
// that was a plain folder of a state directory which is gone. A restore gives such a pool its ID back, so that its
// volumes are recreated from the backup without eucad storage accept.

const (
	volumesDir     = "volumes"
	poolMarkerFile = volumesDir + "/" + marker.Name
)

// ownPool returns the ID of the pool in dir, if that serves some of the volumes and has no file system of its own.
func ownPool(ctx context.Context, rx store.Rx, dir string, volumes [][]cloud.Volume) (string, error) {
	pool := filepath.Join(dir, volumesDir)
	if info, err := os.Lstat(pool); err != nil || !info.IsDir() || !sameFileSystem(pool, dir) {
		return "", nil
	}
	id, err := marker.Read(pool)
	if id == "" {
		return "", err
	}
	aliases, err := ec2.ZoneAliases(ctx, rx)
	if err != nil {
		return "", err
	}
	zones := map[string]bool{} // a host with all roles has no row among the clusters
	for _, group := range volumes {
		zones[aliases.Cluster(group[0].Zone)] = true
	}
	for zone := range zones {
		if err := identity.VerifyPoolID(ctx, rx, zone, id); !identity.IsMismatch(err) {
			return id, err
		}
	}
	return "", nil
}

// stageOwnPool stages the ID of the backup's own pool in tmp, if dir has lost both the cloud and that pool.
func (out *Restored) stageOwnPool(dir, tmp string, m *manifest) error {
	if m == nil || m.OwnPool == "" || there(filepath.Join(dir, StoreFile+store.KeySuffix)) && !out.OtherCloud {
		return nil
	}
	pool := filepath.Join(dir, volumesDir)
	if info, err := os.Lstat(pool); err == nil && !info.IsDir() {
		return nil
	}
	if volumes, err := begunBy(pool, "vol-"); err != nil || len(volumes) > 0 {
		return err
	}
	out.LostPool = pool
	return writeFile(filepath.Join(tmp, poolMarkerFile), strings.NewReader(m.OwnPool+"\n"))
}
