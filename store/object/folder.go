package object

import (
	"context"
	"errors"
	"io"
	"strings"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
)

// The cloud keeps files of its own as objects in a hidden bucket, so that checks, backups and
// restores treat them like any other. S3 accepts no such bucket name, and no account has this ID.
const (
	systemBucket = "eucad:system"
	systemOwner  = "eucad"
)

// A Folder holds files of the cloud itself. No account can see them or pays for them.
type Folder struct {
	s      *Store
	prefix string
}

// Folder returns the folder with this name.
func (s *Store) Folder(name string) Folder { return Folder{s, name + "/"} }

// InFolder reports whether a name in a CheckResult is that of a file in a folder.
func InFolder(name, folder string) bool { return strings.HasPrefix(name, systemBucket+"/"+folder+"/") }

// Path returns the name that a file has in a CheckResult.
func (f Folder) Path(name string) string { return systemBucket + "/" + f.prefix + name }

// bucket returns the hidden bucket, or nil before its first file.
func (f Folder) bucket() *Bucket {
	return f.s.buckets.find(systemBucket)
}

// List returns the size of each file by its name.
func (f Folder) List(ctx context.Context) (map[string]int64, error) {
	all, err := f.versions(ctx, "")
	sizes := map[string]int64{}
	for _, v := range all {
		sizes[v.Name] = v.Size
	}
	return sizes, err
}

// versions returns the files whose names begin with prefix.
func (f Folder) versions(ctx context.Context, prefix string) (all []Version, err error) {
	err = f.Scan(ctx, prefix, "", func(v Version) bool {
		all = append(all, v)
		return true
	})
	return all, err
}

// Scan yields the files whose names begin with prefix and sort after another, in order, until yield returns false.
func (f Folder) Scan(ctx context.Context, prefix, after string, yield func(Version) bool) error {
	b := f.bucket()
	for q, more := (Query{Prefix: f.prefix + prefix, After: f.prefix + after, Most: 1000}), b != nil; more; {
		l, err := f.s.List(ctx, b, q)
		if err != nil {
			return err
		}
		for _, v := range l.Versions {
			if v.Name = strings.TrimPrefix(v.Name, f.prefix); !yield(v) {
				return nil
			}
		}
		q.After, more = l.Last, l.More
	}
	return nil
}

// Put stores a file durably, in place of any with the same name.
func (f Folder) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return f.put(ctx, name, r, size, func() error { return nil })
}

// put is Put with a check, which runs after all of r was read and can refuse the file.
func (f Folder) put(ctx context.Context, name string, r io.Reader, size int64, check func() error) error {
	if f.bucket() == nil {
		if err := f.s.CreateBucket(ctx, systemBucket, systemOwner, nil, nil); err != nil && f.bucket() == nil {
			return err
		}
	}
	_, err := f.s.Put(ctx, f.bucket(), New{Name: f.prefix + name, Body: r, Size: size,
		Seal: func() (string, string, error) { return "", "", check() }})
	return err
}

// Get writes a file to w.
func (f Folder) Get(ctx context.Context, name string, w io.Writer) error {
	b := f.bucket()
	if b == nil {
		return noKey(name)
	}
	o, err := f.s.Get(ctx, b, f.prefix+name, "")
	if err != nil {
		return err
	}
	defer o.Close()
	return o.Read(ctx, w, 0, o.Size)
}

// Open returns a file and its size. The caller closes it.
func (f Folder) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	b := f.bucket()
	if b == nil {
		return nil, 0, noKey(name)
	}
	o, err := f.s.Get(ctx, b, f.prefix+name, "")
	if err != nil {
		return nil, 0, err
	}
	r, w := io.Pipe()
	go func() {
		defer o.Close()
		w.CloseWithError(o.Read(ctx, w, 0, o.Size))
	}()
	return r, o.Size, nil
}

// Copy is Put with the content of a file in any folder.
func (f Folder) Copy(ctx context.Context, name string, from Folder, source string) error {
	r, size, err := from.Open(ctx, source)
	if err != nil {
		return err
	}
	defer r.Close()
	return f.Put(ctx, name, r, size)
}

// Delete deletes a file, if it exists.
func (f Folder) Delete(ctx context.Context, name string) error {
	return f.delete(ctx, Target{Name: name})
}

// DeleteAll is Delete for many files, in one transaction.
func (f Folder) DeleteAll(ctx context.Context, names []string) error {
	var targets []Target
	for _, name := range names {
		targets = append(targets, Target{Name: name})
	}
	return f.delete(ctx, targets...)
}

func (f Folder) delete(ctx context.Context, targets ...Target) error {
	b := f.bucket()
	if b == nil {
		return nil
	}
	return f.s.write(ctx, func(tx *tx) (err error) {
		if tx.Dialect() == sqldb.SQLite { // a small file is in the index, and may be a log's plaintext from before 0.12
			if err := tx.Script(`PRAGMA secure_delete = ON`); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, tx.Script(`PRAGMA secure_delete = OFF`)) }()
		}
		for _, t := range targets {
			t.Name = f.prefix + t.Name
			if _, err := tx.delete(b, Unversioned, t); err != nil {
				return err
			}
		}
		return nil
	})
}

func isNoKey(err error) bool { return cloud.FaultCode(err) == noSuchKey }

// IsLost reports whether an error of Folder.Get says that the file is absent or damaged, as opposed to unreachable.
func IsLost(err error) bool { return isNoKey(err) || errors.Is(err, errDamaged) }
