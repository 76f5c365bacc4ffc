package libvirt

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/control"
	"eucad/store/base/file"
)

// maxTemplates bounds the disk space of templates, which take about 200 MiB each.
const maxTemplates = 8

// templates are the saved states of service guests that had loaded their runtime, and had nothing of a tenant yet.
// They last only as long as the process, so none outlives the code that defined its hardware.
type templates struct {
	dir string

	mu       sync.Mutex
	keys     []string          // of the files, the most recently used last
	saving   map[string]bool   // by key
	pristine map[string]string // the keys of booted machines whose control port nobody has had, by ID
}

func newTemplates(dir string) (*templates, error) {
	return &templates{dir: dir, saving: map[string]bool{}, pristine: map[string]string{}}, os.RemoveAll(dir)
}

// open returns the file of a template, or nil.
func (t *templates) open(key string) *os.File {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.unlist(key) {
		return nil
	}
	f, err := os.Open(filepath.Join(t.dir, key))
	if err == nil {
		t.keys = append(t.keys, key)
	}
	return f
}

func (t *templates) unlist(key string) (was bool) {
	at := slices.Index(t.keys, key)
	if at >= 0 {
		t.keys = slices.Delete(t.keys, at, at+1)
	}
	return at >= 0
}

func (t *templates) drop(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unlist(key)
	os.Remove(filepath.Join(t.dir, key)) // if it stays, it is overwritten or removed at the next start
}

func (t *templates) markPristine(id, key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pristine[id] = key
}

// markUsed keeps a machine from ever becoming a template.
func (t *templates) markUsed(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.pristine, id)
}

// claim returns the key under which the caller is to save a machine, or "". The caller must then call release.
func (t *templates) claim(id string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := t.pristine[id]
	if key == "" || t.saving[key] || slices.Contains(t.keys, key) {
		return ""
	}
	t.saving[key] = true
	return key
}

func (t *templates) release(key string, saved bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.saving, key)
	unwanted := key
	if saved {
		if t.keys = append(t.keys, key); len(t.keys) <= maxTemplates {
			return
		}
		unwanted, t.keys = t.keys[0], t.keys[1:]
	}
	os.Remove(filepath.Join(t.dir, unwanted))
}

// templateKey is the same for machines that can continue each other's state. The paths of images are their hashes.
func (d *Driver) templateKey(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) (string, error) {
	version, err := d.qemuVersion(ctx)
	if err != nil {
		return "", err
	}
	nics := slices.Clone(m.NICs)
	for n := range nics {
		nics[n].Tap, nics[n].MAC = "", ""
	}
	text, err := json.Marshal([]any{version, x.Type, x.OS, x.CPU, x.VCPU.Value, x.Memory, m.Service, m.Disks[0].SizeBytes,
		nics})
	return fmt.Sprintf("%x", sha256.Sum256(text)), err
}

// startService starts a service guest from its template, and boots it if there is none that works.
func (d *Driver) startService(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	key, err := d.templateKey(ctx, x, m)
	if err != nil {
		return err
	}
	if f := d.templates.open(key); f != nil {
		defer f.Close()
		clone := *x
		err := d.startClone(ctx, &clone, m, f)
		if err == nil || ctx.Err() != nil {
			return err
		}
		d.log.Warn("cannot start a service guest from its template; booting it", "instance", m.ID, "err", err)
		d.templates.drop(key)
	}
	if err := d.create(ctx, x, m); err != nil {
		return err
	}
	d.templates.markPristine(m.ID, key)
	return nil
}

// startClone leaves nothing running if it fails.
func (d *Driver) startClone(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine, state *os.File) error {
	x.QEMUCommandline = awaitState()
	if err := d.create(ctx, x, m); err != nil {
		return err
	}
	dom, running, err := d.find(ctx, m.ID, m.UUID)
	if err != nil || !running {
		return errors.Join(err, errors.New("QEMU exited"))
	}
	if err = d.receiveState(ctx, m.ID, dom, state); err == nil {
		err = d.signal(ctx, m.ID, "continue", func(l *golibvirt.Libvirt) error { return l.DomainResume(dom) })
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTime)
		defer cancel()
		return errors.Join(err, d.destroy(ctx, m.ID, dom))
	}
	return nil
}

// saveTemplate saves a pristine guest once it is ready, unless there is such a template. If only the saving fails, the
// guest can still be used.
func (d *Driver) saveTemplate(ctx context.Context, dom golibvirt.Domain, socket string) (err error) {
	key := d.templates.claim(dom.Name)
	if key == "" {
		return nil
	}
	saved := false
	defer func() { d.templates.release(key, saved) }()
	if err := awaitReady(ctx, socket); err != nil {
		return err
	}
	unlock, err := d.locks.lock(ctx, dom.Name)
	if err != nil {
		return err
	}
	defer unlock()
	if err := d.writeTemplate(ctx, dom, key); err != nil {
		d.log.Warn("cannot save a template, so service guests start slowly", "instance", dom.Name, "err", err)
	} else {
		saved = true
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTime)
	defer cancel()
	return d.monitor(ctx, dom, "cont", nil, nil)
}

func awaitReady(ctx context.Context, socket string) error {
	conn, err := dialSocket(ctx, socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	c, err := control.Dial(ctx, conn)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Ready(ctx)
}

// writeTemplate leaves the guest paused.
func (d *Driver) writeTemplate(ctx context.Context, dom golibvirt.Domain, key string) error {
	dir, memory := d.templates.dir, int64(d.record(dom.Name).machine.Machine.MemoryMiB)<<20
	if err := errors.Join(file.MakeDir(dir, 0o700), file.CheckRoom(dir, memory)); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, key), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, chunkSize)
	if err = d.monitor(ctx, dom, "stop", nil, nil); err == nil {
		err = d.sendState(ctx, dom.Name, dom, w)
	}
	return errors.Join(err, w.Flush(), f.Close())
}
