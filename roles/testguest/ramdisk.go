package testguest

import (
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// DriverDir holds the ramdisk's modules. Its presence also tells eucad that it runs in a test guest.
const DriverDir = "eucad-selftest"

// OpenProgram returns the running binary for a guest, also if an upgrade has replaced its file.
func OpenProgram() (*os.File, error) {
	program, err := os.Open("/proc/self/exe")
	if err != nil {
		return nil, err
	}
	if f, err := elf.NewFile(program); err != nil || f.Section(".interp") != nil {
		program.Close()
		return nil, errors.New("this eucad is not a static Linux binary; build it with CGO_ENABLED=0")
	}
	return program, nil
}

// Ramdisk returns the guest's initramfs, with program as init, and its size. It is not compressed, because an
// emulated guest takes longer to decompress it than a node takes to fetch it. The same inputs give the same bytes, so
// nodes find it in their caches.
func (k Kernel) Ramdisk(ctx context.Context, program *os.File) (io.Reader, int64, error) {
	info, err := program.Stat()
	if err != nil {
		return nil, 0, err
	}
	drivers, err := k.drivers(ctx)
	if err != nil {
		return nil, 0, err
	}
	const directory, executable = 0o040755, 0o100755
	var a archive
	for _, name := range []string{"dev", "proc", DriverDir} {
		a.add(name, directory, strings.NewReader(""))
	}
	for n, m := range drivers {
		a.add(fmt.Sprintf("%s/%02d-%s.ko", DriverDir, n, m.name), executable, bytes.NewReader(m.content))
	}
	a.add("init", executable, io.NewSectionReader(program, 0, info.Size()))
	a.add("TRAILER!!!", 0, strings.NewReader(""))
	return io.MultiReader(a.parts...), a.size, nil
}

// An archive is in cpio's format newc; see the kernel's Documentation/driver-api/early-userspace/buffer-format.rst.
type archive struct {
	parts []io.Reader
	size  int64
}

type sizedReader interface {
	io.Reader
	Size() int64
}

func (a *archive) add(name string, mode int, content sizedReader) {
	const links = 1
	inode := len(a.parts) + 1
	header := fmt.Sprintf("070701%08x%08x%016x%08x%08x%08x%032x%08x%08x%s\x00",
		inode, mode, 0, links, 0, content.Size(), 0, len(name)+1, 0, name)
	for _, part := range []sizedReader{strings.NewReader(header), content} {
		padding := -part.Size() & 3
		a.parts = append(a.parts, part, bytes.NewReader(make([]byte, padding)))
		a.size += part.Size() + padding
	}
}
