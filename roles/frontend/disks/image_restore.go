package disks

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"eucad/store/base/file"
	"eucad/store/object"
)

// Restore stores a verified image file from a backup. Unlike an import it converts nothing, so the hash stays.
func (m *ImageFiles) Restore(ctx context.Context, path string) error {
	if m.shared {
		return m.stored.Put(ctx, path, nil)
	}
	hash, _ := object.ImageHash(filepath.Base(path))
	if _, ok := m.cached(hash); ok {
		return nil
	}
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err == nil {
		err = file.CheckRoom(m.dir, info.Size())
	}
	if err != nil {
		return err
	}
	out, err := os.CreateTemp(m.dir, ".new-") // disk.OpenStore removes these after a crash
	if err != nil {
		return err
	}
	defer os.Remove(out.Name())
	defer out.Close()
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	return file.Publish(out, filepath.Join(m.dir, info.Name()))
}
