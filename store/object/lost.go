package object

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

const (
	// unshare keeps new snapshots from reusing the blocks that the index names.
	unshare = `UPDATE blob SET hash = NULL WHERE hash IS NOT NULL`

	lostBucketFix = "if the bucket's data is lost for good, stop eucad and run: eucad storage accept bucket"
)

// AbandonBlobs tells the index of a stopped store that its files may be lost. The arguments are those of OpenProbe.
func AbandonBlobs(dir string, term *postgres.Term) error {
	p, err := openProbe(dir, term, (*postgres.Term).Writer)
	if err != nil {
		return err
	}
	defer p.Close()
	if !p.Exists {
		return nil
	}
	return transaction(p.c, func() error { return p.c.Exec(unshare) })
}

// AbandonBucket is AbandonBlobs for an external backend. The store then starts with an empty bucket, or without one.
func AbandonBucket(dir string, term *postgres.Term) error {
	p, err := openProbe(dir, term, (*postgres.Term).Writer)
	if err != nil {
		return err
	}
	defer p.Close()
	var m mark
	if p.Exists {
		if m, err = p.mark(); err != nil {
			return err
		}
	}
	if m.text == "" {
		return errors.New("the object index uses no external bucket; nothing was changed")
	}
	return transaction(p.c, func() error { return p.c.Script(unshare + `; UPDATE mark SET used = 0`) })
}

// confirmCopy returns an error unless the directory has every file that the index names, with its size.
func (f files) confirmCopy(c sqldb.Conn) error {
	var id, size, all, lacking, example int64
	var failed error
	for before := int64(-1); before != all && failed == nil; {
		before = all
		err := eachRow(c, []any{&id, &size}, func() {
			all++
			switch info, err := os.Stat(f.path(id)); {
			case err != nil && !errors.Is(err, fs.ErrNotExist):
				failed = err
			case err != nil || info.Size() < size:
				lacking, example = lacking+1, id
			}
		}, `SELECT id, size FROM blob WHERE id > ? AND kind = ? ORDER BY id LIMIT ?`, id, kindFile, checkPage)
		if err != nil {
			return err
		}
	}
	if failed != nil || lacking == 0 {
		return failed
	}
	return fmt.Errorf("the copy of the external bucket in %s is incomplete: %d of %d files are missing or short, such "+
		"as %s; finish the copy, or set --objects as before; %s", f.dir, lacking, all, FileName(example), lostBucketFix)
}
