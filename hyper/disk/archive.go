package disk

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
)

// An OVA is a tar file, and a Vagrant box is a tar or zip file. Only the disks in an archive are
// extracted, and never under the names that the archive gives them.

const (
	maxNesting = 2    // an OVA in a zip
	maxMembers = 1000 // more is a file system, not an appliance

	// maxZipIndex bounds what is read to list a zip file: the library keeps all of its index in memory.
	maxZipIndex = 4 << 20

	sniffBytes = 66 << 10 // reach the magic of btrfs
)

func isTar(head []byte) bool { return hasAt(head, 257, "ustar") }
func isZip(head []byte) bool { return hasAt(head, 0, "PK\x03\x04") }

// A visitor gets each regular file of an archive, with its position among them.
type visitor func(index int, name string, content io.Reader) error

// walk visits the files of a tar or zip archive.
func walk(f io.ReaderAt, size int64, visit visitor) error {
	head, err := readAt(f, 0, sector)
	if err != nil {
		return err
	}
	if isZip(head) {
		return walkZip(f, size, visit)
	}
	members := tar.NewReader(io.NewSectionReader(f, 0, size))
	for i := range maxMembers {
		h, err := members.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return damagedArchive(err)
		case h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse:
			if err := visit(i, h.Name, archived{members}); err != nil {
				return err
			}
		}
	}
	return errTooManyMembers
}

var errTooManyMembers = badf("The archive has too many files. It must contain a disk image, not a root file system.")

// A rationed reader fails once it has read too much.
type rationed struct {
	io.ReaderAt
	left int64
}

// ReadAt implements io.ReaderAt.
func (r *rationed) ReadAt(b []byte, off int64) (int, error) {
	if r.left -= int64(len(b)); r.left < 0 {
		return 0, errTooManyMembers
	}
	return r.ReaderAt.ReadAt(b, off)
}

func walkZip(f io.ReaderAt, size int64, visit visitor) error {
	r := &rationed{f, maxZipIndex}
	z, err := zip.NewReader(r, size)
	if err != nil {
		return damagedArchive(err)
	}
	if len(z.File) > maxMembers {
		return errTooManyMembers
	}
	r.left = 1 << 62
	for i, member := range z.File {
		if !member.Mode().IsRegular() {
			continue
		}
		if member.Flags&1 != 0 {
			return badf("The zip file is encrypted.")
		}
		content, err := member.Open()
		if err == zip.ErrAlgorithm {
			return badf("The zip file uses compression method %d instead of deflate: extract it first.", member.Method)
		}
		if err != nil {
			return damagedArchive(err)
		}
		err = visit(i, member.Name, archived{content})
		content.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func damagedArchive(err error) error {
	if errors.Is(err, ErrBadImage) {
		return err
	}
	return badf("The archive is damaged or truncated (%v).", err)
}

// archived is a file in an archive. A failure to read it is a fault of the archive.
type archived struct{ io.Reader }

func (a archived) Read(b []byte) (int, error) {
	n, err := a.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = damagedArchive(err)
	}
	return n, err
}

// A member is a file in an archive.
type member struct {
	index int
	name  string
}

// findDisk returns the only disk of an archive, and its OVF manifest if it has one.
// The content identifies a disk. Failing that, the name does, as for a raw data disk.
func findDisk(ctx context.Context, f io.ReaderAt, size int64) (disk member, sums manifest, err error) {
	var byContent, byName []member
	err = walk(f, size, func(index int, name string, content io.Reader) (err error) {
		switch ext := strings.ToLower(path.Ext(name)); {
		case isMacAttributes(name) || ext == ".iso":
		case ext == ".mf":
			sums, err = readManifest(content)
		case looksLikeDisk(ctx, content):
			byContent = append(byContent, member{index, name})
		case slices.Contains([]string{".raw", ".img", ".vhd", ".vmdk"}, ext):
			byName = append(byName, member{index, name})
		}
		return errors.Join(err, context.Cause(ctx))
	})
	if len(byContent) == 0 {
		byContent = byName
	}
	switch {
	case err != nil:
		return disk, nil, err
	case len(byContent) == 0:
		return disk, nil, badf("The archive contains no disk image.")
	case len(byContent) > 1:
		return disk, nil, badf("The archive contains %d disks, such as %.80q and %.80q: extract it and import each one.",
			len(byContent), byContent[0].name, byContent[1].name)
	}
	return byContent[0], sums, nil
}

// isMacAttributes reports whether macOS added a member for the extended attributes of another.
func isMacAttributes(name string) bool { return strings.HasPrefix(path.Base(name), "._") }

// looksLikeDisk reports whether r, decompressed if need be, begins like a disk image or an archive.
func looksLikeDisk(ctx context.Context, r io.Reader) bool {
	content, _, err := unpack(ctx, bufio.NewReader(r))
	if err != nil {
		return false
	}
	defer content.Close()
	head, _ := io.ReadAll(io.LimitReader(content, sniffBytes)) // extraction reports any damage
	for _, magic := range [][]byte{qcow2Magic, vmdkMagic, vhdxMagic, vhdMagic} {
		if bytes.HasPrefix(head, magic) {
			return true
		}
	}
	_, notRaw := inspectRaw(head, 1<<62)
	isKernel := hasAt(head, 0x202, "HdrS") // Linux has a boot signature too
	return notRaw == nil && !isKernel || hasAt(head, vdiMagicAt, vdiMagic) || isTar(head) || isZip(head)
}

// nested returns the input of an archive's member, with the same limits.
func (in *input) nested(r io.Reader) *input {
	return &input{ctx: in.ctx, r: r, total: -1, max: in.max, room: in.room, say: func(string, int64, int64) {}}
}

// extractDisk writes the disk of an archive to out, decompressed, and returns its length. It has the limits of in.
func extractDisk(in *input, archive io.ReaderAt, size int64, out *os.File) (n int64, err error) {
	disk, sums, err := findDisk(in.ctx, archive, size)
	if err != nil {
		return 0, err
	}
	err = walk(archive, size, func(index int, _ string, content io.Reader) (err error) {
		if index == disk.index {
			n, err = in.nested(sums.verify(disk.name, content)).writeTo(out, true)
		}
		return err
	})
	return n, err
}

// receive stores the disk that in contains, without compression and archives around it. With appliances, it stops
// at an archive that is one. It takes ownership of the empty file f, and returns a file with the same name.
func (in *input) receive(f *os.File, appliances bool) (_ *os.File, size int64, a *appliance, err error) {
	name := f.Name()
	size, err = in.writeTo(f, true)
	for depth := 0; err == nil; depth++ {
		var head []byte
		if head, err = readAt(f, 0, sector); err != nil {
			break
		}
		if !isTar(head) && !isZip(head) {
			return f, size, nil, nil
		}
		if depth == maxNesting {
			err = badf("The archive contains further archives: extract the disk first.")
			break
		}
		if appliances {
			if a, err = openAppliance(f, size); err != nil {
				break
			} else if a != nil {
				return f, size, a, nil
			}
		}
		// The archive stays open without a name, and its space is freed when it is closed.
		archive := f
		if err = os.Remove(name); err != nil {
			break
		}
		if f, err = os.Create(name); err != nil {
			return nil, 0, nil, fmt.Errorf("extract the disk: %w", errors.Join(err, archive.Close()))
		}
		size, err = extractDisk(in, archive, size, f)
		archive.Close()
	}
	f.Close()
	return nil, 0, nil, err
}
