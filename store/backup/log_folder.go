package backup

import (
	"context"
	"io"
	"strings"
	"time"
)

// The names of the logs.
const (
	storeLog = "store"
	indexLog = "objects"
)

// A logFolder is the redo.Place of a repository.
type logFolder struct {
	target target
	folder string
}

func (f logFolder) Walk(ctx context.Context, fn func(string, int64, time.Time)) error {
	return f.target.walk(ctx, f.folder, func(name string, size int64, modified time.Time) {
		fn(strings.TrimPrefix(name, f.folder), size, modified)
	})
}

func (f logFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return f.target.open(ctx, f.folder+name)
}

func (f logFolder) Put(ctx context.Context, name string, size int64, content io.Reader) error {
	return f.target.put(ctx, f.folder+name, size, func(w io.Writer) error {
		_, err := io.CopyN(w, content, size)
		return err
	})
}

func (f logFolder) Remove(ctx context.Context, name string) error {
	return f.target.remove(ctx, f.folder+name)
}
