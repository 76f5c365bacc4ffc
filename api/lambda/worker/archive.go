package worker

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"
)

const (
	maxFiles     = 200_000  // with directories, in code and layers together
	maxDirectory = 24 << 20 // of an archive's list of files, which package zip keeps in memory
	maxName      = 4095     // Linux's limit for paths and the targets of links
)

var errTooManyFiles = errors.New("the archive has too many files")

// CheckArchive refuses what is not a ZIP file, or has unsafe names. It returns the size of the files, which the caller
// compares with the quota, and whether one of them is an ELF file for arm64.
func CheckArchive(r io.ReaderAt, size int64) (unzipped int64, native bool, err error) {
	files, err := listArchive(r, size)
	if err != nil {
		return 0, false, err
	}
	for _, f := range files {
		unzipped += int64(min(f.UncompressedSize64, math.MaxInt64/maxFiles))
		if unzipped > maxUnzipped || f.Mode().IsDir() {
			continue
		}
		head, err := readStart(f, 20)
		if err != nil {
			return 0, false, fmt.Errorf("%q: %w", f.Name, err)
		}
		const arm64 = "\xb7\x00" // e_machine, at offset 18
		native = native || bytes.HasPrefix(head, []byte("\x7fELF")) && len(head) == 20 && string(head[18:]) == arm64
	}
	return unzipped, native, nil
}

// listArchive returns the entries, with names that are safe below a directory.
func listArchive(r io.ReaderAt, size int64) ([]*zip.File, error) {
	limited := &limitedReaderAt{r, maxDirectory}
	z, err := zip.NewReader(limited, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, err
	}
	limited.left = math.MaxInt64
	if len(z.File) > maxFiles {
		return nil, errTooManyFiles
	}
	for _, f := range z.File {
		f.Name = strings.ReplaceAll(f.Name, `\`, "/") // as some tools for Windows write them
		if f.Name != "/" && !filepath.IsLocal(f.Name) || len(f.Name) > maxName || strings.Contains(f.Name, "\x00") {
			return nil, fmt.Errorf("the archive has the unsafe name %.200q", f.Name)
		}
	}
	return z.File, nil
}

type limitedReaderAt struct {
	io.ReaderAt
	left int64
}

func (r *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	r.left -= int64(len(p))
	if r.left < 0 {
		return 0, errTooManyFiles
	}
	return r.ReaderAt.ReadAt(p, offset)
}

func readStart(f *zip.File, limit int64) ([]byte, error) {
	r, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, limit))
}

// An unpacker extracts the archives of one function, within limits for all of them together.
type unpacker struct {
	bytes  uint64
	files  int
	buffer [32 << 10]byte
}

// unpack extracts an archive into dir. Its files replace those of earlier archives.
func (u *unpacker) unpack(dir string, r io.ReaderAt, size int64) error {
	files, err := listArchive(r, size)
	if err != nil {
		return err
	}
	for _, f := range files {
		u.bytes += min(f.UncompressedSize64, maxUnzipped+1) // package zip fails if a file is longer than it claims
		if u.bytes > maxUnzipped {
			return fmt.Errorf("code and layers exceed %d bytes when unzipped", maxUnzipped)
		}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	made := map[string]bool{".": true, "/": true}
	for _, f := range files {
		name := path.Clean(f.Name)
		if f.Mode().IsDir() {
			err = u.makeDirs(root, name, made)
		} else if err = u.makeDirs(root, path.Dir(name), made); err == nil {
			err = u.extract(root, name, f)
		}
		if err != nil {
			return fmt.Errorf("unpack %.200q: %w", f.Name, err)
		}
	}
	return nil
}

func (u *unpacker) count() error {
	u.files++
	if u.files > maxFiles {
		return errTooManyFiles
	}
	return nil
}

// makeDirs counts the directories that it makes, because one name can imply thousands.
func (u *unpacker) makeDirs(root *os.Root, name string, made map[string]bool) error {
	if made[name] {
		return nil
	}
	if err := cmp.Or(u.count(), u.makeDirs(root, path.Dir(name), made)); err != nil {
		return err
	}
	made[name] = true
	if err := root.Mkdir(name, 0o755); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (u *unpacker) extract(root *os.Root, name string, f *zip.File) error {
	if err := u.count(); err != nil {
		return err
	}
	err := u.create(root, name, f)
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := root.RemoveAll(name); err != nil {
		return err
	}
	return u.create(root, name, f)
}

func (u *unpacker) create(root *os.Root, name string, f *zip.File) error {
	if f.Mode()&fs.ModeSymlink != 0 {
		target, err := readStart(f, maxName+1)
		if err != nil {
			return err
		}
		return root.Symlink(string(target), name)
	}
	r, err := f.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	w, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, permissions(f))
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{w}, r, u.buffer[:]) // File.ReadFrom would allocate for each file
	return errors.Join(err, w.Close())
}

// permissions extends the owner's rights to read and execute to all, because the function does not own its files.
func permissions(f *zip.File) fs.FileMode {
	if f.ExternalAttrs>>16 == 0 { // made on a system without modes
		return 0o755
	}
	if f.Mode()&0o100 != 0 {
		return f.Mode()&0o755 | 0o555
	}
	return f.Mode()&0o755 | 0o444
}
