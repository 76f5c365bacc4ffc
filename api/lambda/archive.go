package lambda

import (
	"archive/zip"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
)

// checkArchive returns the size that a ZIP file claims to have when it is unpacked, and whether it has ELF files for
// arm64. It stops counting above maxUnzipped.
func checkArchive(r io.ReaderAt, size int64) (unzipped int64, arm64 bool, err error) {
	archive, err := zip.NewReader(r, size)
	if err != nil {
		return 0, false, err
	}
	if len(archive.File) == 0 {
		return 0, false, errors.New("it is empty")
	}
	for _, f := range archive.File {
		if unzipped += int64(min(f.UncompressedSize64, maxUnzipped+1)); unzipped > maxUnzipped {
			break
		}
		var head [20]byte // an ELF header, up to the machine
		if f.UncompressedSize64 < uint64(len(head)) {
			continue
		}
		content, err := f.Open()
		if err != nil {
			return 0, false, err
		}
		_, err = io.ReadFull(content, head[:])
		if err := errors.Join(err, content.Close()); err != nil {
			return 0, false, err
		}
		machine := elf.Machine(binary.LittleEndian.Uint16(head[18:]))
		arm64 = arm64 || string(head[:4]) == elf.ELFMAG && machine == elf.EM_AARCH64
	}
	return unzipped, arm64, nil
}
