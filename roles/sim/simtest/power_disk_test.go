package simtest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// A powerDisk is a file system on a device whose power fails. The device, as disks
// do, keeps what was flushed; of what was written since, luck decides sector by
// sector. It is a file of a FUSE file system that another process serves, for what
// waits for it here could keep the server of the same process from running.
type powerDisk struct {
	t      *testing.T
	device string // the file
	dir    string // where its file system is while the power is on
	server *exec.Cmd
	tell   io.WriteCloser
	says   chan string // what the server says
	on     bool
}

const (
	diskSize   = 192 << 20
	sectorSize = 4096 // is written whole or not at all; ext4 can't do with less
)

func newPowerDisk(t *testing.T) *powerDisk {
	t.Helper()
	top := t.TempDir()
	d := &powerDisk{t: t, device: filepath.Join(top, "fuse", "device"), dir: filepath.Join(top, "disk")}
	for _, dir := range []string{filepath.Dir(d.device), d.dir} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	d.server = exec.Command(os.Args[0])
	d.server.Env = append(os.Environ(), rolePower+"=disk", "EUCAD_DIR="+filepath.Dir(d.device))
	d.server.Stderr = os.Stderr
	var err error
	if d.tell, err = d.server.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := d.server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := d.server.Start(); err != nil {
		t.Fatal(err)
	}
	d.says = make(chan string)
	go func() {
		defer close(d.says)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			d.says <- lines.Text()
		}
	}()
	t.Cleanup(func() {
		d.unmount()
		d.tell.Close()
		if err := d.server.Wait(); err != nil {
			t.Errorf("the disk ends: %v", err)
		}
	})
	d.hear("ready")
	run(t, "mkfs.ext4", "-q", "-E", "nodiscard", "-m", "0", d.device)
	return d
}

// start turns the power on, for so many writes of the device; luck is the seed of
// what became of those that it had not flushed before. It reports whether that was
// enough to mount the file system.
func (d *powerDisk) start(writes int, luck uint64) bool {
	d.t.Helper()
	d.unmount()
	fmt.Fprintln(d.tell, writes, luck)
	d.hear("on")
	out, err := exec.Command("mount", "-o", "loop", d.device, d.dir).CombinedOutput()
	d.on = err == nil
	if err != nil && !d.failed() {
		d.t.Fatalf("the file system is damaged: %s", out)
	}
	return d.on
}

// failed reports whether the power has failed.
func (d *powerDisk) failed() bool {
	d.t.Helper()
	fmt.Fprintln(d.tell, "failed?")
	word := <-d.says
	if word == "off" {
		d.hear("asked")
		return true
	}
	return false
}

func (d *powerDisk) hear(word string) {
	d.t.Helper()
	if got := <-d.says; got != word {
		d.t.Fatalf("the disk says %q, want %q", got, word)
	}
}

func (d *powerDisk) unmount() {
	if d.on {
		run(d.t, "umount", d.dir)
	}
	d.on = false
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

// serveDisk serves the device of a powerDisk in dir until in ends. A line of two
// numbers turns the power on (see start), and another one is answered, after what
// was said before.
func serveDisk(dir string, in io.Reader, out io.Writer) error {
	d := &device{data: make([]byte, diskSize), kept: make([]byte, diskSize), fresh: map[int64]bool{},
		left: 1 << 30, off: func() { fmt.Fprintln(out, "off") }}
	root := &fs.Inode{}
	server, err := fs.Mount(dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, FsName: "power", MaxWrite: 1 << 20},
		OnAdd: func(ctx context.Context) {
			root.AddChild("device", root.NewPersistentInode(ctx, d, fs.StableAttr{Mode: fuse.S_IFREG}), false)
		},
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "ready")
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var writes int
		var luck uint64
		if _, err := fmt.Sscan(lines.Text(), &writes, &luck); err != nil {
			fmt.Fprintln(out, "asked")
			continue
		}
		d.start(writes, luck)
		fmt.Fprintln(out, "on")
	}
	return server.Unmount()
}

// A device is what a powerDisk is on.
type device struct {
	fs.Inode

	mu    sync.Mutex
	data  []byte         // as it is read
	kept  []byte         // as it was when last flushed
	fresh map[int64]bool // sectors of data that are not kept
	left  int            // writes until the power fails
	off   func()         // says that it has failed
	life  int            // how often the power came
}

// An opening is the use of a device in one life.
type opening struct{ life int }

func (d *device) start(writes int, luck uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := rand.New(rand.NewPCG(luck, 0))
	lost := r.Float64() // none, all and some
	lost = min(max(2*lost-0.5, 0), 1)
	for at := int64(0); at < diskSize; at += sectorSize { // in order, so that luck is the same each time
		if d.fresh[at] && r.Float64() < lost {
			copy(d.data[at:at+sectorSize], d.kept[at:])
		}
	}
	d.flush()
	d.left, d.life = writes, d.life+1
}

func (d *device) flush() {
	for at := range d.fresh {
		copy(d.kept[at:at+sectorSize], d.data[at:])
	}
	clear(d.fresh)
}

// live reports whether the device has power for whoever opened it.
func (d *device) live(f fs.FileHandle) bool { return d.left > 0 && f.(opening).life == d.life }

func (d *device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return opening{d.life}, fuse.FOPEN_DIRECT_IO, 0
}

func (d *device) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, diskSize
	return 0
}

func (d *device) Read(_ context.Context, f fs.FileHandle, b []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live(f) {
		return nil, syscall.EIO
	}
	return fuse.ReadResultData(b[:copy(b, d.data[min(at, diskSize):])]), 0
}

func (d *device) Write(_ context.Context, f fs.FileHandle, b []byte, at int64) (uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live(f) {
		return 0, syscall.EIO
	}
	if d.left--; d.left == 0 {
		d.off()
		return 0, syscall.EIO
	}
	n := copy(d.data[min(at, diskSize):], b)
	for s := at / sectorSize * sectorSize; s < at+int64(n); s += sectorSize {
		d.fresh[s] = true
	}
	return uint32(n), 0
}

func (d *device) Fsync(_ context.Context, f fs.FileHandle, _ uint32) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live(f) {
		return syscall.EIO
	}
	d.flush()
	return 0
}
