package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
)

func storedBytes(t *testing.T, s *Store, c Content) []byte {
	t.Helper()
	path, _ := s.Path(c.Hash)
	m, err := OpenImage(path)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	b := make([]byte, min(m.Size(), diskBytes))
	if _, err := m.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestImportSeveralDisks(t *testing.T) {
	t.Parallel()
	system := testDisk()[:150*1024]
	system = edit(system, 446, make([]byte, 64)...) // no partition ends beyond it
	data := edit(system, 510, 0, 0)
	files := []any{"a.ovf", read(t, "ovf/testdata/virtualbox.ovf"),
		"system.vmdk", as(t, system, "vmdk", "-o", "subformat=streamOptimized"),
		"data.vmdk", as(t, data, "vmdk", "-o", "subformat=streamOptimized")}
	const (
		sums   = "sha256sum --tag *.ovf *.vmdk* >a.mf; "
		tar    = "tar --format=ustar -cf out *"
		damage = "printf x | dd of=data.vmdk conv=notrunc; "
		split  = `sed -i "s/data.vmdk./& ovf:chunkSize='50000' ovf:size='$(wc -c <data.vmdk)'/" a.ovf
			split -b 50000 -d -a 9 data.vmdk data.vmdk.; rm data.vmdk; `
	)
	for name, tt := range map[string]struct{ script, refusal string }{
		"with a manifest": {script: sums + tar},
		"in chunks":       {script: split + sums + tar},
		"compressed":      {script: "gzip *.vmdk; sed -i 's/[.]vmdk/&.gz/' a.ovf; " + sums + tar},
		"a zipped folder": {script: `mv data.vmdk "d 1.vmdk"; sed -i s/data.vmdk/d%201.vmdk/ a.ovf
			mkdir f; mv *.* f; echo >f/._a.ovf; zip -qr - f >out`},
		"UTF-16":                {script: "iconv -t UTF-16 a.ovf >B.OVF; rm a.ovf; " + tar},
		"a data disk on port 0": {script: "sed -i s/OnParent.0/OnParent\\>2/ a.ovf; " + tar},

		"a damaged disk":       {sums + damage + tar, `"data.vmdk" is damaged`},
		"OpenSSL 3's manifest": {sums + "sed -i 's/SHA256 /SHA2-256/' a.mf; " + damage + tar, "is damaged"},
		"a manifest in UTF-16": {sums + "iconv -t UTF-16 a.mf >b.mf; rm a.mf; " + damage + tar, "is damaged"},
		"a damaged header":     {"true ; " + damage + tar, `Disk 2 of the OVA ("data.vmdk"): The file is not a disk`},
		"an edited descriptor": {sums + "echo >>a.ovf; " + tar, `"a.ovf" is damaged or was edited`},
		"a missing disk":       {"rm data.vmdk; " + tar, `lacks the disk "data.vmdk"`},
		"a missing chunk":      {split + "rm *.000000001; " + tar, "chunk is missing"},
		"a link":               {"ln -sf system.vmdk data.vmdk; " + tar, "lacks the disk"},
		"two descriptors":      {"cp a.ovf b.ovf; " + tar, "two OVF descriptors"},
		"truncated":            {tar + "; truncate -s -20000 out", "truncated"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openStore(t, StoreOptions{})
			c, err := importBytes(t, s, archive(t, tt.script, files...), "appliance")
			if tt.refusal != "" {
				if !errors.Is(err, ErrBadImage) || !strings.Contains(err.Error(), tt.refusal) {
					t.Errorf("error = %v, want %s", err, tt.refusal)
				}
				wantEmpty(t, s.opt.Dir)
				return
			}
			if err != nil || len(c.More) != 1 || len(c.Skipped) > 0 || !c.NoVirtio {
				t.Fatalf("content = %+v, error = %v", c, err)
			}
			if !bytes.Equal(storedBytes(t, s, c), system) || !bytes.Equal(storedBytes(t, s, c.More[0]), data) {
				t.Error("the disks have other bytes, or another order")
			}
		})
	}

	s := openStore(t, StoreOptions{})
	c, err := importBytes(t, s, archive(t, "mv b a.ovf; mv data.vmdk logs.vmdk; "+tar,
		append(files, "b", read(t, "ovf/testdata/vmware.ovf"))...), "appliance")
	if err != nil || !c.UEFI || !c.Windows || len(c.Skipped) != 1 || len(c.More) != 2 || c.More[0].SizeBytes != 3<<20 {
		t.Errorf("with a blank disk: content = %+v, error = %v", c, err)
	}
	c, err = importBytes(t, s, archive(t, "echo x | tee tpm.dat >nvram.dat; "+tar, files...), "appliance")
	if got := strings.Join(c.Skipped, " "); err != nil || got != "nvram.dat tpm.dat" {
		t.Errorf("with oVirt's unlisted files: skipped %q, error = %v", got, err)
	}
}

// testISO returns an ISO file whose boot catalog has one entry, for this platform.
func testISO(platform byte) []byte {
	b := make([]byte, 20*cdSector)
	copy(b[isoPrimaryAt:], "\x01CD001")
	binary.LittleEndian.PutUint32(b[isoPrimaryAt+80:], 20)
	copy(b[isoBootAt:], "\x00CD001\x01EL TORITO SPECIFICATION")
	b[isoBootAt+71] = 19
	copy(b[19*cdSector:], []byte{0: 1, 1: platform, 32: 0x88})
	return b
}

func TestImportISO(t *testing.T) {
	t.Parallel()
	needTool(t, "qemu-img")
	s, iso := openStore(t, StoreOptions{}), testISO(0xef)
	for want, file := range map[string][]byte{"truncated": iso[:len(iso)-1], "not bootable": testISO(2),
		"not an ISO": testDisk()} {
		if _, err := importBytes(t, s, file, "iso"); !errors.Is(err, ErrBadImage) || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %s", err, want)
		}
	}
	if _, err := importBytes(t, s, iso, "appliance"); err == nil || !strings.Contains(err.Error(), "--kind iso") {
		t.Errorf("as a disk: error = %v", err)
	}
	wantEmpty(t, s.opt.Dir)
	c, err := importBytes(t, s, gz(t, iso), "iso")
	if err != nil || !c.NoBIOS || c.NoUEFI || c.SizeBytes != installDiskBytes || !c.More[0].CDROM {
		t.Fatalf("content = %+v, error = %v", c, err)
	}
	if !bytes.Equal(storedBytes(t, s, c.More[0]), iso) || !bytes.Equal(storedBytes(t, s, c), make([]byte, diskBytes)) {
		t.Error("the CD differs from the file, or the disk is not blank")
	}
}

func FuzzAppliance(f *testing.F) {
	f.Add(archive(f, "sha1sum --tag *.vmdk* >a.mf; tar -b1 -cf out *", "a.ovf", read(f, "ovf/testdata/virtualbox.ovf"),
		"system.vmdk", "a", "data.vmdk.000000000", "b"))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := openAppliance(bytes.NewReader(b), int64(len(b)))
		if a != nil {
			err = a.copyFile(io.Discard, a.Disks[len(a.Disks)-1].File)
		}
		if err != nil && !errors.Is(err, ErrBadImage) {
			t.Errorf("error = %v, want a bad image", err)
		}
	})
}

func FuzzISO(f *testing.F) {
	f.Add(testISO(0)[isoPrimaryAt:])
	f.Fuzz(func(t *testing.T, b []byte) {
		b = append(make([]byte, isoPrimaryAt), b...)
		if bios, uefi, err := inspectISO(bytes.NewReader(b), int64(len(b))); (bios || uefi) == errors.Is(err, ErrBadImage) {
			t.Errorf("BIOS = %v, UEFI = %v, error = %v", bios, uefi, err)
		}
	})
}
