package backup

import (
	"archive/tar"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"

	"filippo.io/age"
	"github.com/zeebo/xxh3"

	"eucad/store/object"
)

// manifestFile is the first member of a full backup's archive. Other backups have none.
const manifestFile = "manifest.json"

// A manifest says which content belongs to a full backup, and which packs hold it.
type manifest struct {
	Packs   []string
	Files   []content // images and audit files; the object index lists the blobs
	Bytes   int64     // of all content
	Damaged int       `json:",omitempty"` // files that were missing or damaged in the cloud, and Volumes

	Sums    map[string]packSum `json:",omitempty"` // by pack; absent up to 0.10.0
	Volumes []string           `json:",omitempty"` // that lack a current snapshot, each with the reason

	Kind    string `json:",omitempty"` // KindFull or KindNoVolumes; absent up to 0.11.0
	OwnPool string `json:",omitempty"` // see ownPool

	Rehearsal bool   `json:",omitempty"` // it was made from a restored copy of the cloud
	LastLoss  string `json:",omitempty"` // see identity.LastLoss
}

// A packSum describes the encrypted file of a pack. The hash detects damage at the speed of the disk; age detects
// forgery when a restore decrypts the pack.
type packSum struct {
	Size   int64
	XXH128 string `json:",omitempty"` // absent if 0.10.0 or earlier wrote the pack
}

func hashText(h *xxh3.Hasher) string { return fmt.Sprintf("%x", h.Sum128().Bytes()) }

// omissions describes what the backup has lacked since it was made.
func (m *manifest) omissions() (out problems) {
	if n := m.Damaged - len(m.Volumes); n > 0 {
		out.add(fmt.Sprintf("%d files were missing or damaged in the cloud", n))
	}
	for _, v := range m.Volumes {
		out.add(v)
	}
	return out
}

// Folders of a front end's directory that hold content.
const (
	objectsDir = "objects"
	imagesDir  = "images"
	auditDir   = "audit"

	indexFile = objectsDir + "/" + object.IndexFile
)

// A content is one version of a file that a full backup copies.
type content struct {
	Name    string // relative to the front end's directory
	Version string // changes whenever the bytes do
	Size    int64
	Mode    fs.FileMode

	blob   *object.File // nil for images and audit files
	opened *os.File     // an audit file, which log rotation may remove during the backup
}

func blobContent(f object.File) content {
	return content{Name: objectsDir + "/" + object.BlobsDir + "/" + object.FileName(f.ID), Size: f.Size, Mode: 0o600,
		Version: strconv.FormatUint(uint64(crc32.ChecksumIEEE(f.Sums)), 16), blob: &f}
}

// id names the version of the file.
func (c *content) id() string { return c.Name + "@" + c.Version }

// sha256 returns the hash in an image's file name, or "".
func (c *content) sha256() string {
	name := path.Base(c.Name)
	if hash := name[:len(name)-len(path.Ext(name))]; path.Dir(c.Name) == imagesDir && len(hash) == 64 {
		return hash
	}
	return ""
}

// eachContent calls fn for the files, and then for the blobs of the index unless that is nil.
func eachContent(files []content, index *object.Index, fn func(*content) error) error {
	for n := range files {
		if err := fn(&files[n]); err != nil {
			return err
		}
	}
	if index == nil {
		return nil
	}
	return index.Files(func(f object.File) error {
		c := blobContent(f)
		return fn(&c)
	})
}

// segmentSize bounds the part of a file that is read, verified and stored as a unit.
const segmentSize = 32 * object.ChecksumBlock

// A segment is a part of a file.
type segment struct {
	*content
	start, size int64
}

// key names the segment in packs and in the catalog.
func (s segment) key() string { return s.id() + "+" + strconv.FormatInt(s.start, 10) }

func (c *content) segments(yield func(segment) bool) {
	for start := int64(0); start < c.Size; start += segmentSize {
		if !yield(segment{c, start, min(segmentSize, c.Size-start)}) {
			return
		}
	}
}

// readManifest returns the manifest of the backup r, or nil if it is no full backup. It
// reads only the beginning of r.
func readManifest(r io.Reader, key age.Identity) (*manifest, error) {
	unpacked, err := unseal(r, key)
	if err != nil {
		return nil, err
	}
	defer unpacked.Close()
	archive := tar.NewReader(unpacked)
	if h, err := archive.Next(); err != nil || h.Name != manifestFile {
		return nil, err
	}
	m := &manifest{}
	if err := json.NewDecoder(archive).Decode(m); err != nil {
		return nil, fmt.Errorf("%s: %w", manifestFile, err)
	}
	return m, nil
}
