package disk

import (
	"context"
	"encoding/binary"
	"io"
	"os"
)

// ECMA-119 (ISO 9660), and the El Torito specification of bootable CDs.
const (
	cdSector     = 2048
	isoPrimaryAt = 16 * cdSector
	isoBootAt    = 17 * cdSector

	// installDiskBytes is the size of an installer's blank disk, and so the minimum of its root volume.
	installDiskBytes = 8 << 30
)

func isISO(head []byte) bool { return hasAt(head, isoPrimaryAt, "\x01CD001") }

// inspectISO reports which firmware can boot an ISO file, and refuses one that none can.
func inspectISO(r io.ReaderAt, size int64) (bios, uefi bool, err error) {
	head, err := readAt(r, 0, isoBootAt+cdSector)
	if err != nil {
		return false, false, err
	}
	if len(head) < isoBootAt+cdSector || !isISO(head) {
		return false, false, badf("The file is not an ISO 9660 image.")
	}
	sectors := func(at int) int64 { return int64(binary.LittleEndian.Uint32(head[at:])) * cdSector }
	if want := sectors(isoPrimaryAt + 80); size < want {
		return false, false, badf("The ISO file is truncated: it has %d of its %d bytes.", size, want)
	}
	if hasAt(head, isoBootAt, "\x00CD001\x01EL TORITO SPECIFICATION") {
		catalog, err := readAt(r, sectors(isoBootAt+71), cdSector)
		if err != nil {
			return false, false, err
		}
		bios, uefi = bootCatalog(catalog)
	}
	if !bios && !uefi {
		err = badf("The ISO file is not bootable. To attach it as a CD-ROM, use import-snapshot with Format=ISO.")
	}
	return bios, uefi, err
}

func bootCatalog(b []byte) (bios, uefi bool) {
	const (
		entryBytes                                 = 32
		validation, section, lastSection, bootable = 0x01, 0x90, 0x91, 0x88
		platformBIOS, platformUEFI                 = 0x00, 0xef
	)
	for platform := -1; len(b) >= entryBytes; b = b[entryBytes:] {
		switch b[0] {
		case validation, section, lastSection:
			platform = int(b[1])
		case bootable:
			bios, uefi = bios || platform == platformBIOS, uefi || platform == platformUEFI
		}
	}
	return bios, uefi
}

// addInstaller returns a blank disk, followed by the ISO file f.
func (b *batch) addInstaller(ctx context.Context, f *os.File, size int64) (Content, error) {
	bios, uefi, err := inspectISO(f, size)
	if err != nil {
		return Content{}, err
	}
	cd, err := b.convert(ctx, f, image{format: "raw", size: size})
	if err != nil {
		return Content{}, err
	}
	cd.CDROM = true
	c, err := b.addBlank(ctx, installDiskBytes)
	c.NoBIOS, c.NoUEFI, c.More = !bios, !uefi, []Content{cd}
	return c, err
}
