package object

import (
	"context"
	"slices"

	"eucad/store/cloud"
)

// UnindexedBlobs returns the blobs that the index does not name, and their total size. They remain when the index
// is lost and an older one is restored.
func (s *Store) UnindexedBlobs(ctx context.Context) (ids []int64, bytes int64, err error) {
	sizes := map[int64]int64{}
	if err := listBlobs(ctx, s.blobs, func(id, size int64) { sizes[id] = size }); err != nil {
		return nil, 0, err
	}
	for id, size := range sizes {
		stray, err := s.isStray(ctx, id)
		if err != nil {
			return nil, 0, err
		}
		if stray {
			ids, bytes = append(ids, id), bytes+size
		}
	}
	return ids, bytes, nil
}

// RemoveUnindexedBlobs deletes the blobs that the index does not name, and returns their number and size.
func (s *Store) RemoveUnindexedBlobs(ctx context.Context) (n int, bytes int64, err error) {
	if s.inherited.Load() > 0 {
		return 0, 0, cloud.Faultf("IncorrectState", "The blobs may belong to the cloud that this directory is a copy of; %s",
			inheritedFix)
	}
	ids, bytes, err := s.UnindexedBlobs(ctx)
	if err != nil {
		return 0, 0, err
	}
	// Only the leader can write. A former one may have compared its successor's blobs with a stale replica.
	if err := s.write(ctx, func(*tx) error { return nil }); err != nil {
		return 0, 0, err
	}
	const batch = 1000 // the limit of S3's DeleteObjects
	for some := range slices.Chunk(ids, batch) {
		if err := s.blobs.Remove(ctx, some); err != nil {
			return 0, 0, err
		}
	}
	return len(ids), bytes, nil
}
