package object

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/store/sql/capture"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// ID identifies the index. Its copies have the same, on either engine.
func (s *Store) ID() string { return s.id }

// A Probe looks at an index before it is opened. Unlike Open, it creates, migrates and deletes nothing.
type Probe struct {
	Exists   bool
	ID       string // see Store.ID; version 0.7.0 recorded none
	Occupied bool   // it has buckets or blobs

	c sqldb.Conn // nil without a file
}

// OpenProbe looks at the index in dir, or in the database of term if that is not nil.
func OpenProbe(dir string, term *postgres.Term) (*Probe, error) {
	return openProbe(dir, term, (*postgres.Term).Reader)
}

type connector func(*postgres.Term, postgres.Schema) (*postgres.Conn, error)

func openProbe(dir string, term *postgres.Term, connect connector) (_ *Probe, err error) {
	p, name := &Probe{}, filepath.Join(dir, IndexFile)
	if term != nil {
		name = term.Database().String()
		if p.c, err = connect(term, postgres.Objects); err != nil {
			return nil, err
		}
	} else if x, err := OpenIndex(name); err == nil {
		p.c = x.c
	} else if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	} else {
		return nil, err
	}
	if err := p.read(); err != nil {
		return nil, errors.Join(fmt.Errorf("read the object index in %s: %w", name, err), p.Close())
	}
	return p, nil
}

func (p *Probe) read() (err error) {
	if p.Exists, err = hasTable(p.c, "blob"); !p.Exists {
		return err
	}
	o, err := originOf(p.c)
	if err != nil {
		return err
	}
	p.ID = o.cloud
	return p.c.Row(`SELECT EXISTS (SELECT 1 FROM bucket) OR EXISTS (SELECT 1 FROM blob)`).Scan(&p.Occupied)
}

// Close closes the probe.
func (p *Probe) Close() error {
	if p.c == nil {
		return nil
	}
	return errors.Join(capture.StopIfWritten(p.c), p.c.Close())
}

// sampleSize keeps a start quick, however many files there are.
const sampleSize = 500

// SampleFiles returns the names of the oldest and the newest files that BlobsDir should have. There are none if the
// index uses an external backend.
func (p *Probe) SampleFiles() (names []string, _ error) {
	if !p.Exists {
		return nil, nil
	}
	if m, err := p.mark(); m.used || err != nil {
		return nil, err
	}
	for _, order := range []string{"ASC", "DESC"} {
		ids, err := numbers(p.c, `SELECT id FROM blob WHERE kind = ? ORDER BY id `+order+` LIMIT ?`, kindFile, sampleSize)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			names = append(names, FileName(id))
		}
	}
	return names, nil
}

func (p *Probe) mark() (mark, error) {
	if has, err := hasTable(p.c, "mark"); !has {
		return mark{}, err
	}
	return markOf(p.c)
}

// HasFiles reports whether any blob can be seen in dir.
func HasFiles(dir string) bool {
	for n := range int64(folders) {
		if entries, _ := os.ReadDir(filepath.Join(dir, folderName(n))); len(entries) > 0 {
			return true
		}
	}
	return false
}
