package backup

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"eucad/store"
	"eucad/store/base/marker"
)

// required are the members that every archive has.
var required = []string{StoreFile, StoreFile + store.KeySuffix}

func isDatabase(member string) bool { return scope(Databases).has(member) }

// members returns the files of a front end's directory that go into an archive.
func members() (all []string) {
	for _, p := range Databases(".").Parts() {
		all = append(all, p.File)
	}
	return append(all, keyMembers...)
}

// caMembers sign the certificates of hosts, which would have to join again, and that of the API, which clients trust.
var caMembers = []string{"ca/ca.pem", "api/ca.pem", "api/ca.key"}

// keyMembers are the members besides the databases.
var keyMembers = append([]string{
	StoreFile + store.KeySuffix,
	"name",                                   // of the host, as a node
	"region",                                 // in which the cloud was created
	"mesh.key",                               // of the host in the mesh
	"node/metadata.key", "node/identity.pem", // by which guests know their metadata service
	confirmedFile,
	"up.env", "first-key.pem", // of scripts/up: its settings, and the SSH key of its instance
}, caMembers...)

// An Image is the content of an image, which has to be brought back in another way.
type Image struct {
	File  string // in the directory images
	Bytes int64
}

// window is how far back zstd looks: more of it costs a host memory, and packs little better.
const window = 1 << 20

// write writes the archive of the keys in dir and the databases in tmp to w.
func write(w io.Writer, to age.Recipient, dir, tmp string, m *manifest, settings []string) error {
	sealed, err := age.Encrypt(w, to)
	if err != nil {
		return err
	}
	packed, err := zstd.NewWriter(sealed, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return err
	}
	archive := tar.NewWriter(packed)
	if m != nil {
		if err := addJSON(archive, manifestFile, m); err != nil {
			return err
		}
	}
	if err := add(archive, positionFile, filepath.Join(tmp, positionFile), 0o600); err != nil {
		return err
	}
	images, err := listImages(filepath.Join(dir, imagesDir))
	if err != nil {
		return err
	}
	if err := addJSON(archive, imagesFile, images); err != nil {
		return err
	}
	for _, name := range members() {
		from := dir
		if isDatabase(name) {
			from = tmp
		}
		err := add(archive, name, filepath.Join(from, name), 0o600)
		if err != nil && (slices.Contains(required, name) || !errors.Is(err, fs.ErrNotExist)) {
			return err
		}
	}
	if err := addSettings(archive, settings); err != nil {
		return err
	}
	return errors.Join(archive.Close(), packed.Close(), sealed.Close())
}

func addJSON(archive *tar.Writer, name string, v any) error {
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	h := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(b)), ModTime: time.Now()}
	if err := archive.WriteHeader(h); err != nil {
		return err
	}
	_, err = archive.Write(b)
	return err
}

func add(archive *tar.Writer, name, path string, mode fs.FileMode) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	h := &tar.Header{Name: name, Mode: int64(mode), Size: info.Size(), ModTime: info.ModTime()}
	if err := archive.WriteHeader(h); err != nil {
		return err
	}
	_, err = io.Copy(archive, f)
	return err
}

func listImages(dir string) (images []Image, err error) {
	all, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range all {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && e.Name() != marker.Name {
			images = append(images, Image{e.Name(), info.Size()})
		}
	}
	return images, err
}

// unseal returns the tar stream of the backup r.
func unseal(r io.Reader, key age.Identity) (*zstd.Decoder, error) {
	opened, err := decrypt(r, key)
	if err != nil {
		return nil, err
	}
	return zstd.NewReader(opened, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
}

// A listing is what an archive says about files outside it.
type listing struct {
	images   []Image
	manifest *manifest // nil unless it is a full backup
	position position
}

// extract writes what is in the backup r to the directory dir, which it makes. It skips other databases than files.
func extract(r io.Reader, key age.Identity, dir string, files scope) (l listing, err error) {
	unpacked, err := unseal(r, key)
	if err != nil {
		return l, err
	}
	defer unpacked.Close()
	if err := os.Mkdir(dir, 0o700); err != nil {
		return l, err
	}
	archive := tar.NewReader(unpacked)
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		switch {
		case err != nil:
			return l, err
		case h.Name == imagesFile:
			err = json.NewDecoder(archive).Decode(&l.images)
		case h.Name == manifestFile:
			err = json.NewDecoder(archive).Decode(&l.manifest)
		case h.Name == positionFile:
			err = json.NewDecoder(archive).Decode(&l.position)
		case isDatabase(h.Name) && !files.has(h.Name):
		case slices.Contains(members(), h.Name):
			err = writeFile(filepath.Join(dir, h.Name), archive)
		case isSetting(h.Name):
			if err = writeFile(filepath.Join(dir, h.Name), archive); err == nil {
				err = os.Chmod(filepath.Join(dir, h.Name), h.FileInfo().Mode().Perm())
			}
		default:
			return l, fmt.Errorf("it contains the unknown file %.80q: a newer eucad created it", h.Name)
		}
		if err != nil {
			return l, fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	if _, err := io.Copy(io.Discard, unpacked); err != nil { // age has seen all of it then
		return l, err
	}
	for _, needed := range required {
		if _, err := os.Stat(filepath.Join(dir, needed)); err != nil {
			return l, fmt.Errorf("it has no %s", needed)
		}
	}
	return l, nil
}

func writeFile(path string, r io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Sync(), f.Close())
}

// verify reads a backup to its end. age authenticates every byte.
func verify(r io.Reader, key age.Identity) error {
	unpacked, err := unseal(r, key)
	if err != nil {
		return err
	}
	defer unpacked.Close()
	_, err = io.Copy(io.Discard, unpacked)
	return err
}
