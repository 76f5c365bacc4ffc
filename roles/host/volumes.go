package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"time"

	"eucad/hyper"
	"eucad/roles/config"
	"eucad/roles/node"
	"eucad/roles/volume"
	"eucad/store/block"
	"eucad/store/clock"
	"eucad/store/file"
	"eucad/store/trouble"
)

// keySize is that of the key, in bytes, which seals those of encrypted volumes.
const keySize = 32

const (
	// for volumes that a lost host had: a file server takes a minute or two to give up its locks
	volumesWait  = 3 * time.Minute
	volumesAgain = 100 * time.Millisecond // they are looked for so often
)

// openVolumes opens the volume server of the zone whose head this host is.
func openVolumes(ctx context.Context, c config.Config, s volume.Cloud, t *trouble.List) (volume.Here, error) {
	o := block.Options{Snapshots: volume.Target{Snapshots: s}, Troubles: t, Keys: s.Key}
	switch pool, is := strings.CutPrefix(c.Volumes, "rbd:"); {
	case !is:
		o.Dir = cmp.Or(c.Volumes, filepath.Join(c.Dir, "volumes"))
	case pool == "":
		return volume.Here{}, errors.New("--volumes rbd:POOL needs the name of a Ceph pool")
	default:
		o.Ceph, o.Dir = pool, filepath.Join(c.Dir, "ceph")
	}
	key := make([]byte, keySize)
	rand.Read(key)
	key, err := file.Make(filepath.Join(c.Dir, "volumes.key"), key)
	if err != nil {
		return volume.Here{}, err
	}
	o.Key = key
	b, err := block.Open(o)
	const what = "the volumes of this zone"
	for begun := time.Now(); errors.Is(err, block.ErrTaken) && time.Since(begun) < volumesWait; b, err = block.Open(o) {
		if time.Since(begun) > lockWait { // and it is no eucad that is about to end here
			t.Set(what, err, "stop the other server; if its host is lost, wait")
		}
		if !clock.Sleep(ctx, clock.System, volumesAgain) {
			return volume.Here{}, ctx.Err()
		}
	}
	t.Clear(what)
	return volume.Here{Server: b, Cloud: s}, err
}

// atHead are the volumes that the head of a remote host's zone has.
type atHead struct{ *remote }

var _ node.Volumes = atHead{}

func (r atHead) server() (volume.Server, error) {
	if r.volumes.Server != nil {
		return r.volumes, nil
	}
	hosts := r.host.agent.Hosts()
	c, err := r.neighbour(context.Background(), hosts.VolumeServer(r.creds.Identity().Name))
	if err != nil {
		return nil, err
	}
	return volume.There{Client: c}, nil
}

// own are the volumes as this host has them.
func (r atHead) own() (volume.For, error) {
	s, err := r.server()
	return volume.For{Server: s, Host: r.creds.Identity().Name}, err
}

// Make makes a volume, or has it grow.
func (r atHead) Make(ctx context.Context, d hyper.Disk) error {
	s, err := r.server()
	if err != nil {
		return err
	}
	return s.Make(ctx, d)
}

// Serve serves a volume to this host.
func (r atHead) Serve(ctx context.Context, c net.Conn, d hyper.Disk) error {
	s, err := r.own()
	if err != nil {
		return err
	}
	return s.Serve(ctx, c, d)
}

// Restarted reports that the guest which had a volume open is powered off.
func (r atHead) Restarted(ctx context.Context, d hyper.Disk) error {
	s, err := r.own()
	if err != nil {
		return err
	}
	return s.Restarted(ctx, d)
}
