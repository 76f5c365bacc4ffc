package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/module/deletion"
	"eucad/store/sql/capture"
	"eucad/store/sql/sqlite"
)

// positionFile is the first member of an archive after the manifest. Those of 0.11.0 and earlier lack it.
const positionFile = "position.json"

// A position says where in the continuous log a backup was made. Store and Index are 0 if there was no log.
type position struct {
	Epoch        int64
	Store, Index capture.Position
	Rehearsal    bool   `json:",omitempty"`
	CAs          string // see digestCAs
}

// digestCAs identifies the CA files in dir. They are not in the log, so a new CA needs a new backup.
func digestCAs(dir string) string {
	var all []byte
	for _, name := range caMembers {
		content, _ := os.ReadFile(filepath.Join(dir, name)) // a backup reports one that is unreadable
		all = append(all, content...)
	}
	return shortHash(string(all))
}

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.Epoch, other.Epoch), cmp.Compare(p.Store, other.Store), cmp.Compare(p.Index, other.Index))
}

// notePosition writes positionFile for dir's databases in tmp. Opening them as a store would lose their positions.
func notePosition(dir, tmp string) error {
	files, p := records(tmp), position{CAs: digestCAs(dir)}
	read := func(name string, into *capture.Position) error {
		if !there(name) {
			return nil
		}
		return store.ReadFile(name, func(c *sqlite.Conn) (err error) {
			*into, err = capture.Current(&sqlite.Engine{Conn: c})
			return err
		})
	}
	if err := errors.Join(read(files.Store, &p.Store), read(files.Index, &p.Index)); err != nil {
		return err
	}
	p.Epoch, _ = store.ReadEpoch(files.Store) // checkCopy explains what is wrong with such a store
	p.Rehearsal = deletion.IsRehearsal(files.Store)
	text, _ := json.Marshal(p) // numbers cannot fail
	return os.WriteFile(filepath.Join(tmp, positionFile), text, 0o600)
}

// A base is a backup that a log may continue.
type base struct {
	position
	repo *repository
	name string
	made time.Time
}

// bases returns the live cloud's backups that have a position, newest first. It leaves out unreadable ones.
func (r *repository) bases(ctx context.Context) (all []base, _ error) {
	err := r.walk(ctx, "", func(name string, _ int64, _ time.Time) {
		if made, ok := Made(name); ok {
			all = append(all, base{repo: r, name: name, made: made})
		}
	})
	for n := range all {
		all[n].position, _ = r.position(ctx, all[n].name) // eucad backup verify reports damage
	}
	all = slices.DeleteFunc(all, func(b base) bool { return b.Store == 0 || b.Rehearsal })
	sortBases(all)
	return all, cmp.Or(err, ctx.Err())
}

func sortBases(all []base) {
	slices.SortStableFunc(all, func(a, b base) int { return cmp.Or(b.compare(a.position), b.made.Compare(a.made)) })
}

// position reads only the beginning of an archive.
func (r *repository) position(ctx context.Context, name string) (p position, _ error) {
	in, err := r.open(ctx, name)
	if err != nil {
		return p, err
	}
	defer in.Close()
	unpacked, err := unseal(in, r.key)
	if err != nil {
		return p, err
	}
	defer unpacked.Close()
	archive := tar.NewReader(unpacked)
	h, err := archive.Next()
	if err == nil && h.Name == manifestFile {
		h, err = archive.Next()
	}
	if err == nil && h.Name == positionFile {
		err = json.NewDecoder(archive).Decode(&p)
	}
	return p, err
}
