// Package resident measures and shrinks this process's resident set on Linux.
//
// Most of an idle node's resident set is the binary: package initialisers touch the code of every service once, and
// the kernel maps the neighbours of each page too.
package resident

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// Size returns the resident set size in bytes.
func Size() (int, error) {
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, err
	}
	var virtual, pages int
	_, err = fmt.Sscan(string(statm), &virtual, &pages)
	return pages * os.Getpagesize(), err
}

// pieceSize limits what one page fault maps after Trim. The kernel needs about 1 MiB to track the pieces.
const pieceSize = 16 << 10

// Trim returns free heap to the system, and unmaps the binary's unmodified pages. Those stay in the page cache until
// the kernel needs the memory, so using one again normally costs only a minor fault.
//
// A fault maps from 64 KiB to 2 MiB around its page, which would soon undo that, but it never crosses the end of a
// mapping. Trim therefore splits the mappings, by giving every other piece a flag that has no other effect here.
func Trim() error {
	all, err := binaryMappings()
	debug.FreeOSMemory()
	debug.FreeOSMemory() // a sync.Pool keeps its buffers through one collection
	size := uintptr(max(pieceSize, os.Getpagesize()))
	for _, m := range all {
		for at := m.start; at < m.end && err == nil; at += 2 * size {
			err = mapping{at, min(at+size, m.end)}.advise(unix.MADV_DONTDUMP)
		}
		err = errors.Join(err, m.advise(unix.MADV_DONTNEED))
	}
	return err
}

// Restore joins the mappings that Trim has split, so that a busy process gets its code back in few faults.
func Restore() error {
	all, err := binaryMappings()
	for _, m := range all {
		err = errors.Join(err, m.advise(unix.MADV_DODUMP))
	}
	return err
}

type mapping struct{ start, end uintptr }

func (m mapping) advise(advice uintptr) error {
	if _, _, errno := unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, advice); errno != 0 {
		return os.NewSyscallError("madvise", errno)
	}
	return nil
}

var binaryMappings = sync.OnceValues(func() ([]mapping, error) {
	binary, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil, err
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	return cleanMappings(string(smaps), binary), err
})

// cleanMappings returns the read-only mappings of a file that have no modified page. Unmapping would undo the
// relocations of a position-independent build, which are read-only too.
func cleanMappings(smaps, file string) (all []mapping) {
	var current mapping
	candidate := false
	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case !strings.HasSuffix(f[0], ":"):
			_, err := fmt.Sscanf(f[0], "%x-%x", &current.start, &current.end)
			candidate = err == nil && strings.HasPrefix(f[1], "r-") && strings.HasSuffix(line, " "+file+"\n")
		case candidate && f[0] == "Anonymous:" && f[1] == "0":
			all = append(all, current)
		}
	}
	return all
}
