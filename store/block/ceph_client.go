package block

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/block/fence"
)

// Other programs watch images too, rbd-mirror for example, and blocklisting shuts a client out of
// the whole cluster. So only clients that are recorded in the image's metadata are fenced.

const (
	recordPrefix = "eucad.server." // of the metadata key of a fence.Record
	recordTime   = 5 * time.Second // to record that a client has closed
)

// An opening is one attempt to open an RBD image for writing.
type opening struct {
	p      *ceph
	name   string
	daemon *daemon
	known  bool // a server of this version has opened the image before
}

var _ fence.Image = (*opening)(nil)

func recordKey(r fence.Record) string { return fmt.Sprint(recordPrefix, r.Epoch, ".", r.Client) }

// Records implements fence.Image.
func (o *opening) Records() (all []fence.Record, _ error) {
	metadata, err := o.p.metadata(o.name)
	for key, value := range metadata {
		if !strings.HasPrefix(key, recordPrefix) {
			continue
		}
		var r fence.Record
		if json.Unmarshal([]byte(value), &r) != nil || recordKey(r) != key {
			return nil, fmt.Errorf("its metadata %.100q is damaged", key)
		}
		all, o.known = append(all, r), true
	}
	return all, err
}

// Store implements fence.Image.
func (o *opening) Store(r fence.Record) error { return o.p.storeRecord(o.p.s.ctx, o.name, r) }

func (p *ceph) storeRecord(ctx context.Context, name string, r fence.Record) error {
	value, err := json.Marshal(r)
	if err == nil {
		_, err = runCeph(ctx, "rbd", "image-meta", "set", p.path(name), recordKey(r), string(value))
	}
	return err
}

// recordClosed spares a client that has ended cleanly its blocklist entry. It also runs while the server closes.
func (p *ceph) recordClosed(name string, r fence.Record) {
	ctx, cancel := context.WithTimeout(context.Background(), recordTime)
	defer cancel()
	r.Closed = true
	if err := p.storeRecord(ctx, name, r); err != nil {
		slog.Debug("cannot record that an image was closed", "volume", name, "err", err)
	}
}

// Remove implements fence.Image.
func (o *opening) Remove(r fence.Record) error {
	_, err := o.p.run("rbd", "image-meta", "remove", o.p.path(o.name), recordKey(r))
	if is(err, unix.ENOENT) {
		return nil
	}
	return err
}

// Blocklist implements fence.Image.
func (o *opening) Blocklist(client string) error { return o.p.blocklist(client) }

// Connect implements fence.Image. The client is the one watcher that was not there before.
func (o *opening) Connect() (string, error) {
	before, err := o.p.watchers(o.name)
	if err == nil && !o.known {
		err = o.p.fenceOldClients(o.name, before)
	}
	if err == nil {
		o.daemon, err = startDaemon(o.p, o.name, true)
	}
	if err != nil {
		return "", err
	}
	var added []string
	if err = o.daemon.request(func(*client) error { return nil }); err == nil { // it answers once it has opened the image
		added, err = o.p.watchers(o.name)
	}
	added = slices.DeleteFunc(added, func(address string) bool { return slices.Contains(before, address) })
	if err == nil && len(added) != 1 {
		err = fmt.Errorf("%d clients opened it at once: %w", len(added), ErrBusy)
	}
	if err != nil {
		o.Disconnect()
		return "", err
	}
	return added[0], nil
}

// Disconnect implements fence.Image.
func (o *opening) Disconnect() { o.daemon.end() }

// Lock implements fence.Image. librbd takes the lock for the first write, which goes to an unused sector.
func (o *opening) Lock() error {
	return o.daemon.request(func(c *client) error { return c.write(zeros[:grain], grain) })
}
