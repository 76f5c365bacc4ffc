package libvirt

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/hyper/attach"
)

const (
	tendEvery    = time.Second           // between two looks at a machine's QEMU and its console's size
	consoleRest  = 10 * time.Millisecond // per read, so that a guest that never stops writing costs little
	consoleBurst = 100                   // reads that a quiet guest saves up, so that its echo is not delayed
	consoleMost  = 1 << 20               // bytes from which on a console's file starts again

	// What a guest wrote last may be on its way yet: it is read until nothing came for the one
	// time, but no longer than the other.
	lastWordsQuiet = 100 * time.Millisecond
	lastWordsTime  = 2 * time.Second
)

// A tender looks after a machine that has a domain.
type tender struct {
	stop   context.CancelFunc
	copied chan struct{} // closed when its console is not read any more
	qemu   int           // its process id, when it was first seen

	viewer atomic.Pointer[xenConsole] // gets a copy of the output; nil: nobody is attached
}

// replaced reports whether the machine has another QEMU now. So it has after a guest's kexec, of which libvirt tells
// nobody, and then it lacks its network and the disks that came since its start.
func (t *tender) replaced(qemu int) bool { return qemu > 0 && t.qemu > 0 && qemu != t.qemu }

// tend has a machine looked after, unless it is. Its lock is held.
func (x *Xen) tend(ctx context.Context, dom golibvirt.Domain) *tender {
	id := dom.Name
	x.mu.Lock()
	defer x.mu.Unlock()
	if t := x.tending[id]; t != nil {
		return t
	}
	lasting := context.WithoutCancel(ctx)
	ctx, stop := context.WithCancel(lasting)
	t := &tender{stop: stop, copied: make(chan struct{}), qemu: x.emulator(id)}
	x.tending[id] = t
	x.tenders.Go(func() {
		defer close(t.copied)
		for again := true; again; again = sleep(ctx, callTime) == nil { // xenconsoled or libvirtd may have been away
			if err := x.copyConsole(ctx, dom, t); err != nil {
				x.log.Warn("cannot save a guest's console output", "instance", id, "err", err)
			}
		}
	})
	x.tenders.Go(func() {
		for sleep(ctx, tendEvery) == nil {
			err := shorten(filepath.Join(x.machineDir(id), consoleFile))
			if now := x.emulator(id); now == 0 || t.replaced(now) { // no event tells of either
				err = x.lookAgain(lasting, ctx, id)
			}
			if err != nil {
				x.log.Debug("cannot monitor a guest", "instance", id, "err", err)
			}
		}
	})
	return t
}

// untend ends that, and returns when the guest's last words are kept.
func (x *Xen) untend(id string) {
	x.mu.Lock()
	t := x.tending[id]
	delete(x.tending, id)
	x.mu.Unlock()
	if t != nil {
		t.stop()
		<-t.copied
	}
	x.streams.End(id)
}

// copyConsole appends what a guest writes to Xen's console to its file, until ctx ends or the domain
// goes. xenconsoled holds a MiB of it while nobody reads. A PC has a serial port, too, which QEMU
// writes to the same file.
func (x *Xen) copyConsole(ctx context.Context, dom golibvirt.Domain, t *tender) error {
	to, err := os.OpenFile(filepath.Join(x.machineDir(dom.Name), consoleFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := to.Chmod(0o600); err != nil { // QEMU makes it for all to read
		return err
	}
	from, err := openXenTerminal(ctx, dom)
	if errors.Is(err, attach.ErrNotRunning) {
		return nil
	}
	if err != nil {
		return err
	}
	defer from.Close()
	hurry := func() { from.SetReadDeadline(time.Now().Add(lastWordsQuiet)) }
	defer context.AfterFunc(ctx, func() {
		hurry()
		time.AfterFunc(lastWordsTime, func() { from.Close() })
	})()
	var budget readBudget
	for b := make([]byte, 4<<10); ; {
		n, err := from.Read(b)
		if err != nil {
			return nil
		}
		_, _ = to.Write(b[:n]) // on a full disk that is lost, and what comes later is not
		if viewer := t.viewer.Load(); viewer != nil {
			viewer.output.Write(b[:n])
		}
		if sleep(ctx, budget.spend(time.Now())); ctx.Err() != nil {
			hurry()
		}
	}
}

// A readBudget is a token bucket: it holds consoleBurst reads and gains one per consoleRest. The zero value is full.
type readBudget struct{ full time.Time }

// spend counts a read, and returns how long to wait before the next.
func (b *readBudget) spend(now time.Time) time.Duration {
	if b.full.Before(now) {
		b.full = now
	}
	b.full = b.full.Add(consoleRest)
	return max(0, b.full.Sub(now)-consoleBurst*consoleRest)
}

// openXenTerminal opens the terminal of a domain's console.
func openXenTerminal(ctx context.Context, dom golibvirt.Domain) (*os.File, error) {
	terminal, err := terminalOf(ctx, dom)
	if err != nil {
		return nil, err
	}
	// Once the domain is gone another one may get that terminal, so Xen is asked again when it is open.
	f, err := openTerminal(terminal)
	if err != nil {
		return nil, err
	}
	if still, err := terminalOf(ctx, dom); still != terminal {
		f.Close()
		return nil, cmp.Or(err, attach.ErrNotRunning)
	}
	return f, nil
}

// terminalOf returns where xenconsoled has a domain's console.
func terminalOf(ctx context.Context, dom golibvirt.Domain) (string, error) {
	return xenstore(context.WithoutCancel(ctx), "read", dom, "console/tty") // also for a guest's last words
}

// shorten keeps a console's file small, as virtlogd does for QEMU's guests.
func shorten(path string) error {
	if fi, err := os.Stat(path); err != nil || fi.Size() < consoleMost {
		return err
	}
	last, _, err := tail(path, maxConsole)
	return errors.Join(err, os.Truncate(path, 0), os.WriteFile(path+".0", last, 0o600))
}

// Screenshot returns what the display of a PC shows; see hyper.Driver. Other guests have none.
func (x *Xen) Screenshot(ctx context.Context, id string, wake bool) (image.Image, error) {
	if err := hyper.CheckID(id); err != nil {
		return nil, err
	}
	qemu, path := x.monitor(id), filepath.Join(x.machineDir(id), "screen-"+rand.Text())
	defer os.Remove(path)
	var err error
	if wake {
		shift := object{"keys": []object{{"type": "qcode", "data": "shift"}}}
		err = errors.Join(qemu(ctx, "send-key", shift, nil), sleep(ctx, wakeTime))
	}
	if err = cmp.Or(err, qemu(ctx, "screendump", object{"filename": path}, nil)); err != nil {
		return nil, fmt.Errorf("read the display of machine %s: %w", id, err)
	}
	b, _, err := tail(path, maxPicture)
	if err != nil {
		return nil, err
	}
	return readPixmap(b)
}

// readPixmap reads a PPM as QEMU writes it. The one that Debian builds for Xen knows no PNG.
func readPixmap(b []byte) (image.Image, error) {
	var width, height uint16
	r := bytes.NewReader(b)
	_, err := fmt.Fscanf(r, "P6\n%d %d\n255\n", &width, &height)
	if err != nil || r.Len() != 3*int(width)*int(height) {
		return nil, fmt.Errorf("%w is not a PPM image of at most %d MiB", errPicture, maxPicture>>20)
	}
	img := image.NewRGBA(image.Rect(0, 0, int(width), int(height)))
	img.Pix = img.Pix[:0]
	for rgb := range slices.Chunk(b[len(b)-r.Len():], 3) {
		img.Pix = append(append(img.Pix, rgb...), 0xff)
	}
	return img, nil
}
