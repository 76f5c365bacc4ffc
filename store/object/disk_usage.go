package object

import (
	"context"

	"eucad/store/sql/sqldb"
)

// StoredBytes returns the space that some disks take together, finished or not. A block that they share counts once,
// and unknown names are ignored.
func (d Disks) StoredBytes(ctx context.Context, names []string) (bytes int64, err error) {
	added, err := d.AddedBytes(ctx, names)
	for _, n := range added {
		bytes += n
	}
	return bytes, err
}

// AddedBytes returns for each disk the space of its blocks that no disk before it has.
func (d Disks) AddedBytes(ctx context.Context, names []string) ([]int64, error) {
	chunks, blobs, added := idSet{}, idSet{}, make([]int64, len(names))
	for i, name := range names {
		err := d.s.view(ctx, func(c sqldb.Conn) error {
			all, err := numbers(c, `SELECT chunk FROM extent WHERE disk = ?`, name)
			for _, chunk := range all {
				if !chunks.add(chunk) {
					continue
				}
				ids, err := numbers(c, `SELECT blob FROM block WHERE chunk = ?`, chunk)
				if err != nil {
					return err
				}
				for _, id := range ids {
					if blobs.add(id) {
						added[i] += DiskBlock
					}
				}
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return added, nil
}

// An idSet is a sparse bitmap, because each TiB has two million blocks.
type idSet map[int64]uint64

// add reports whether id is new.
func (s idSet) add(id int64) bool {
	word, bit := s[id>>6], uint64(1)<<(id&63)
	s[id>>6] = word | bit
	return word&bit == 0
}
