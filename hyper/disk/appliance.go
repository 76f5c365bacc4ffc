package disk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"eucad/hyper/disk/ovf"
	"eucad/store/base/textfile"
)

// maxApplianceDisks is how many disks AWS's VM Import accepts.
const maxApplianceDisks = 22

// An appliance is an archive with an OVF descriptor that lists its disks.
type appliance struct {
	ovf.Machine
	archive  io.ReaderAt
	size     int64
	members  map[string]int // indexes by name. As in tar, the last one with a name counts.
	dir      string         // of the descriptor
	manifest manifest
}

// openAppliance returns nil for an archive that does not describe its disks.
func openAppliance(archive io.ReaderAt, size int64) (*appliance, error) {
	a := &appliance{archive: archive, size: size, members: map[string]int{}}
	var descriptor []byte
	var named string
	err := walk(archive, size, func(index int, name string, content io.Reader) (err error) {
		name = path.Clean(name)
		a.members[name] = index
		switch ext := strings.ToLower(path.Ext(name)); {
		case isMacAttributes(name):
		case ext == ".mf":
			a.manifest, err = readManifest(content)
		case ext == ".ovf" && named != "" && named != name:
			err = badf("The archive has two OVF descriptors, %.80q and %.80q: remove one.", named, name)
		case ext == ".ovf":
			named = name
			descriptor, err = io.ReadAll(io.LimitReader(content, textfile.MaxSize+1))
		}
		return err
	})
	if err != nil || named == "" {
		return nil, err
	}
	text, err := textfile.Decode("its text", bytes.NewReader(descriptor))
	if err == nil {
		a.Machine, err = ovf.Parse(text.Text)
	}
	switch {
	case err != nil:
		return nil, badf("The OVF descriptor %.80q cannot be used: %.300s.", named, err)
	case len(a.Disks) == 0:
		return nil, nil
	case len(a.Disks) > maxApplianceDisks:
		return nil, badf("The OVA has %d disks; the limit is %d.", len(a.Disks), maxApplianceDisks)
	}
	a.dir = path.Dir(named)
	if _, err := io.Copy(io.Discard, a.manifest.verify(named, bytes.NewReader(descriptor))); err != nil {
		return nil, err
	}
	for _, d := range a.Disks { // before the slow conversions
		if d.Name != "" && a.parts(d.File) == nil {
			return nil, badf("The OVA lacks the disk %.80q, which its descriptor lists. It may be truncated.", d.Name)
		}
	}
	return a, nil
}

// parts returns the name of the member that holds a file, or the names of its chunks.
func (a *appliance) parts(f ovf.File) (parts []string) {
	has := func(name string) bool { _, ok := a.members[name]; return ok }
	unescaped, _ := url.PathUnescape(f.Name)
	for _, name := range []string{path.Join(a.dir, f.Name), path.Join(a.dir, unescaped)} {
		if has(name) {
			return []string{name}
		}
		chunk := func() string { return fmt.Sprintf("%s.%09d", name, len(parts)) }
		for has(chunk()) {
			parts = append(parts, chunk())
		}
		if parts != nil {
			break
		}
	}
	return parts
}

// skipped returns the names of the files that are not imported. oVirt's descriptor omits tpm.dat and nvram.dat.
func (a *appliance) skipped() []string {
	rest := maps.Clone(a.members)
	listed := func(f ovf.File) {
		for _, part := range a.parts(f) {
			delete(rest, part)
		}
	}
	for _, d := range a.Disks {
		listed(d.File)
	}
	for _, name := range a.Others {
		listed(ovf.File{Name: name})
	}
	maps.DeleteFunc(rest, func(name string, _ int) bool { // these describe the archive, or a Vagrant box
		return isMacAttributes(name) || path.Base(name) == "Vagrantfile" ||
			slices.Contains([]string{".ovf", ".mf", ".cert", ".json"}, strings.ToLower(path.Ext(name)))
	})
	return slices.Concat(a.Others, slices.Sorted(maps.Keys(rest)))
}

// copyFile joins the parts of a file, and verifies each.
func (a *appliance) copyFile(w io.Writer, f ovf.File) error {
	var total int64
	for _, part := range a.parts(f) {
		err := walk(a.archive, a.size, func(index int, name string, content io.Reader) error {
			if index != a.members[part] {
				return nil
			}
			n, err := io.Copy(w, a.manifest.verify(name, content))
			total += n
			return err
		})
		if err != nil {
			return err
		}
	}
	// Only the size reveals a missing chunk. That of a whole file is often wrong in descriptors made from templates.
	if f.ChunkSize > 0 && total < f.Size {
		return badf("A chunk is missing: the OVA has %d of the file's %d bytes.", total, f.Size)
	}
	return nil
}

// extract writes a file to out, decompressed, and returns its length. It has the limits of in.
func (a *appliance) extract(in *input, f ovf.File, out *os.File) (int64, error) {
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.CloseWithError(a.copyFile(w, f))
	}()
	defer func() { r.Close(); <-done }()
	if f.ChunkSize > 0 { // a manifest may list the whole file instead of its chunks
		return in.nested(a.manifest.verify(f.Name, r)).writeTo(out, true)
	}
	return in.nested(r).writeTo(out, true)
}

// addAppliance converts all disks of an appliance.
func (b *batch) addAppliance(ctx context.Context, a *appliance) (Content, error) {
	disks := make([]Content, len(a.Disks))
	for n, d := range a.Disks {
		var err error
		if disks[n], err = b.addMember(ctx, a, d); errors.Is(err, ErrBadImage) {
			return Content{}, badf("Disk %d of the OVA (%.80q): %v", n+1, d.Name, err)
		} else if err != nil {
			return Content{}, err
		}
	}
	// The machine's firmware skipped the disks that it could not boot, but an instance boots only from its root volume.
	boot := max(0, slices.IndexFunc(disks, func(c Content) bool { return !c.NoUEFI || !a.UEFI && !c.NoBIOS }))
	c := disks[boot]
	c.More, c.UEFI, c.Windows, c.Skipped = slices.Delete(disks, boot, boot+1), a.UEFI, a.Windows, a.skipped()
	c.SecureBoot, c.TPM, c.NoVirtio = a.SecureBoot, a.TPM, a.NoVirtio
	return c, nil
}

func (b *batch) addMember(ctx context.Context, a *appliance, d ovf.Disk) (Content, error) {
	if d.Name == "" {
		return b.addBlank(ctx, d.BlankBytes)
	}
	f, err := b.create()
	if err != nil {
		return Content{}, err
	}
	defer f.Close()
	size, err := a.extract(b.in, d.File, f)
	if err != nil {
		return Content{}, err
	}
	// A VMDK with a damaged header must not pass for a raw disk.
	ext := path.Ext(strings.TrimSuffix(strings.ToLower(d.Name), ".gz"))
	return b.addDisk(ctx, f, size, ext == ".raw" || ext == ".img")
}
