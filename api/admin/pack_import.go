package admin

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"time"

	"eucad/api/rds/engine"
	"eucad/store"
	"eucad/store/base/size"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// maxPackMember limits the files of a pack that wait in memory until its image has arrived.
const maxPackMember int64 = 64 << 20

// An EROFS file system has this magic number at this offset.
const (
	erofsMagic  = "\xe2\xe1\xf5\xe0"
	erofsOffset = 1024
)

var (
	packName    = regexp.MustCompile(`^[a-z][a-z0-9._-]{0,63}$`)
	packVersion = regexp.MustCompile(`^[!-~]{1,64}$`)

	// compressed has the magic numbers of gzip, bzip2, xz, zstd and zip.
	compressed = []string{"\x1f\x8b", "BZh", "\xfd7zXZ", "\x28\xb5\x2f\xfd", "PK\x03\x04"}

	errNoPack = invalid("The file is not a pack, which is a tar archive that starts with manifest.json.")
)

// A packReader reads the archive that scripts/image/pack writes: manifest.json, kernel and initrd in the base pack,
// and image.
type packReader struct{ *tar.Reader }

// importPack stores nothing until it has checked all but the length of the image, which it stores first.
func (s *Server) importPack(
	ctx context.Context, r *http.Request, progress func(string, int64, int64),
) (Progress, error) {
	archive, p, err := openPack(r.Body)
	if err == nil {
		err = s.DB.Read(ctx, func(rx store.Rx) error { return checkNoDowngrade(ctx, rx, &p) })
	}
	if err != nil {
		return Progress{}, err
	}
	var kernel, initrd []byte
	if p.Name == cloud.BasePack {
		if kernel, err = archive.read("kernel"); err != nil {
			return Progress{}, err
		}
		if initrd, err = archive.read("initrd"); err != nil {
			return Progress{}, err
		}
	}
	image, length, err := archive.openImage()
	if err != nil {
		return Progress{}, err
	}
	for _, f := range []struct {
		to      *cloud.PackFile
		content io.Reader
		length  int64
	}{
		{&p.Image, image, length},
		{&p.Kernel, bytes.NewReader(kernel), int64(len(kernel))},
		{&p.Initrd, bytes.NewReader(initrd), int64(len(initrd))},
	} {
		if f.length == 0 {
			continue
		}
		c, err := s.Import(ctx, f.content, f.length, "ramdisk", progress)
		if err != nil {
			return Progress{}, err
		}
		*f.to = cloud.PackFile{Hash: c.Hash, SizeBytes: f.length}
	}
	trailingOf(r).parameters = map[string]string{"name": p.Name, "version": p.Version, "sha256": p.Image.Hash}
	return Progress{Pack: &p}, s.DB.Write(ctx, func(tx store.Tx) error {
		if err := checkNoDowngrade(ctx, tx.Rx, &p); err != nil { // a database may have started meanwhile
			return err
		}
		if err := ec2.PutPack(ctx, tx, p); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
}

// checkNoDowngrade refuses an engine that is older than one whose data the cloud has, and may be unable to read that.
func checkNoDowngrade(ctx context.Context, rx store.Rx, p *cloud.Pack) error {
	newest, user := p.Version, ""
	note := func(d *rds.Data, arn string) {
		if d.Pack == p.Name && engine.CompareVersions(d.Running, newest) > 0 {
			newest, user = d.Running, arn
		}
	}
	databases, err1 := rds.Databases.All(ctx, rx)
	snapshots, err2 := rds.Snapshots.All(ctx, rx)
	for _, d := range databases {
		note(&d.Data, d.ARN())
	}
	for _, s := range snapshots {
		note(&s.Data, s.ARN)
	}
	if user != "" {
		return invalid("The pack has %s %s, but %s has data of %s, which an older engine must not open. Build a pack "+
			"with that version or a later one.", p.Name, p.Version, user, newest)
	}
	return errors.Join(err1, err2)
}

// openPack reads and checks the manifest.
func openPack(file io.Reader) (packReader, cloud.Pack, error) {
	in := bufio.NewReader(file)
	archive := packReader{tar.NewReader(in)}
	const first = "manifest.json"
	if start, _ := in.Peek(len(first)); string(start) != first { // a tar header starts with the name
		for _, magic := range compressed {
			if bytes.HasPrefix(start, []byte(magic)) {
				return archive, cloud.Pack{}, invalid("The file is compressed. Decompress it, and import the pack in it.")
			}
		}
		return archive, cloud.Pack{}, errNoPack
	}
	text, err := archive.read(first)
	if err != nil {
		return archive, cloud.Pack{}, err
	}
	var m struct {
		Name, Version, Arch string
		Built               time.Time
	}
	switch err = json.Unmarshal(text, &m); {
	case err != nil:
		err = invalid("The manifest of the pack is not valid: %v.", err)
	case !packName.MatchString(m.Name):
		err = invalid("The name of a pack must be like python3.13, not %q.", cloud.Clip(m.Name))
	case m.Name == cloud.SupervisorPack:
		err = invalid("The pack %s is part of eucad, and cannot be imported.", m.Name)
	case !packVersion.MatchString(m.Version) || m.Built.IsZero():
		err = invalid("The manifest of the pack needs a Version and the time when it was Built.")
	case m.Arch != "x86_64":
		err = invalid("The pack is for the architecture %q, but service guests run only on x86_64.", cloud.Clip(m.Arch))
	}
	return archive, cloud.Pack{Name: m.Name, Version: m.Version, Built: m.Built}, err
}

// next moves to the next file, which must have this name, and returns its length.
func (a packReader) next(name string) (int64, error) {
	h, err := a.Next()
	switch {
	case err == io.EOF:
		return 0, invalid("The pack is incomplete: it has no %s. Copy or build it again.", name)
	case errors.Is(err, tar.ErrHeader):
		return 0, invalid("The pack is damaged before its %s. Copy or build it again.", name)
	case err != nil:
		return 0, explainTruncation(err)
	case h.Name != name:
		return 0, invalid("The pack has %q where its %s must be.", cloud.Clip(h.Name), name)
	case h.Typeflag != tar.TypeReg || h.Size == 0:
		return 0, invalid("The %s of the pack is empty, or is not a regular file.", name)
	}
	return h.Size, nil
}

// Read reads the current file.
func (a packReader) Read(b []byte) (int, error) {
	n, err := a.Reader.Read(b)
	return n, explainTruncation(err)
}

func explainTruncation(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return invalid("The pack is truncated. Copy or build it again.")
	}
	return err
}

// read returns the next file.
func (a packReader) read(name string) ([]byte, error) {
	length, err := a.next(name)
	if err != nil {
		return nil, err
	}
	if length > maxPackMember {
		return nil, invalid("The %s of the pack exceeds the limit of %s.", name, size.Text(maxPackMember))
	}
	return io.ReadAll(a)
}

// openImage returns the pack's file system and its length.
func (a packReader) openImage() (io.Reader, int64, error) {
	length, err := a.next("image")
	if err != nil {
		return nil, 0, err
	}
	image := bufio.NewReader(a)
	start, err := image.Peek(erofsOffset + len(erofsMagic))
	if err == io.EOF || err == nil && string(start[erofsOffset:]) != erofsMagic {
		err = invalid("The image of the pack is not an EROFS file system.")
	}
	return image, length, err
}
