package upkeep

import (
	"bytes"
	"context"
	"fmt"

	"eucad/store/object"
	"eucad/store/traffic"
)

// An archive keeps chunks in the object store, where checks, backups and restores treat them like other objects.
type archive struct {
	object.Folder
	objects *object.Store
	name    traffic.Name
	dir     string // of the objects; "" with an external backend
}

// Put implements traffic.Archive.
func (a archive) Put(ctx context.Context, id string, data []byte) error {
	if a.dir != "" {
		if err := a.name.CheckDisk(a.dir, int64(len(data))); err != nil {
			return err
		}
	}
	return a.Folder.Put(ctx, id, bytes.NewReader(data), int64(len(data)))
}

// Get implements traffic.Archive.
func (a archive) Get(ctx context.Context, id string) ([]byte, error) {
	var data bytes.Buffer
	err := a.Folder.Get(ctx, id, &data)
	if object.IsLost(err) {
		if err := a.objects.CheckMounted(); err != nil { // or a compaction or a repair would drop the chunk
			return nil, err
		}
		return nil, fmt.Errorf("%w: %v", traffic.ErrChunkLost, err) // S3's fault is not for this client
	}
	return data.Bytes(), err
}

// Held implements traffic.Archive.
func (a archive) Held() bool { return a.objects.Held() }
