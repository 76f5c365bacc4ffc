package host

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/hyper"
	"eucad/roles/config"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/file"
	"eucad/store/base/trouble"
	"eucad/store/block"
)

// keySize is that of the key, in bytes, which seals those of encrypted volumes.
const keySize = 32

const (
	// for volumes that a lost host had: a file server takes a minute or two to give up its locks
	volumesWait  = 3 * time.Minute
	volumesAgain = 100 * time.Millisecond // they are looked for so often
)

// servesVolumes reports whether a host runs a volume server: every head does, and a node with a pool in Ceph.
func servesVolumes(c config.Config) bool {
	return slices.Contains(c.Roles, "cluster") || strings.HasPrefix(c.Volumes, "rbd:")
}

// openVolumes opens the volume server of the host name.
func openVolumes(ctx context.Context, c config.Config, name string, s volume.Cloud,
	t *trouble.List) (volumeServer, error) {
	pools, err := poolLocations(c)
	if err != nil {
		return volumeServer{}, err
	}
	o := block.Options{Snapshots: volume.Target{Snapshots: s}, Troubles: t, Keys: s.Key,
		Dir: pools[0].Dir, Ceph: pools[0].Ceph, More: pools[1:]}
	key := make([]byte, keySize)
	rand.Read(key)
	key, err = file.Make(filepath.Join(c.Dir, "volumes.key"), key)
	if err != nil {
		return volumeServer{}, err
	}
	o.Key = key
	b, err := block.Open(o)
	const what = "the volumes of this zone"
	for begun := time.Now(); errors.Is(err, block.ErrTaken) && time.Since(begun) < volumesWait; b, err = block.Open(o) {
		if time.Since(begun) > file.LockWait { // and it is no eucad that is about to end here
			t.Set(what, err, "stop the other server; if its host is lost, wait")
		}
		if !clock.Sleep(ctx, clock.System, volumesAgain) {
			return volumeServer{}, ctx.Err()
		}
	}
	t.Clear(what)
	if err != nil {
		return volumeServer{}, err
	}
	beat := volume.OpenHeartbeat(filepath.Join(c.Dir, "volumes.heartbeat"))
	here := volume.Here{Server: b, Cloud: s, Heartbeat: beat}
	secrets := b.Secrets()
	if len(secrets) == 0 {
		return volumeServer{here, b, beat, plan.VolumesHello{Directory: c.Volumes != "" || len(pools) > 1}}, nil
	}
	return volumeServer{volume.Shared{Member: here, Cloud: s, Host: name}, b, beat,
		plan.VolumesHello{Secret: secrets[0], MoreSecrets: secrets[1:]}}, nil
}

// A volumeServer is the one on this host. The zero value stands for none.
type volumeServer struct {
	volume.Server
	block *block.Server
	beat  *volume.Heartbeat
	hello plan.VolumesHello
}

// run records that the server takes requests, until ctx ends.
func (s volumeServer) run(ctx context.Context) error {
	if s.beat == nil {
		return nil
	}
	return s.beat.Run(ctx)
}

func (s volumeServer) close() error {
	if s.block == nil {
		return nil
	}
	return s.block.Close()
}

// volumeRoutes lead a node to the server of each disk.
type volumeRoutes struct {
	node *host
	own  volume.Server // nil: this host has none
	dial func(ctx context.Context, host string) (*peer.Client, error)
}

var _ node.Volumes = volumeRoutes{}

func (r volumeRoutes) to(ctx context.Context, d hyper.Disk) (volume.For, error) {
	hosts, self := r.node.agent.Hosts(), r.node.name
	name := hosts.VolumeServer(self, d)
	if name != self && name != "" {
		c, err := r.dial(ctx, name)
		return volume.For{Server: volume.There{Client: c}, Host: self}, err
	}
	if r.own == nil {
		return volume.For{}, errors.New("the zone's volume server is not known yet")
	}
	return volume.For{Server: r.own, Host: self}, nil
}

// Make makes a volume, or has it grow.
func (r volumeRoutes) Make(ctx context.Context, d hyper.Disk) error {
	s, err := r.to(ctx, d)
	if err != nil {
		return err
	}
	return s.Make(ctx, d)
}

// Serve serves a volume to this host.
func (r volumeRoutes) Serve(ctx context.Context, c net.Conn, d hyper.Disk) error {
	s, err := r.to(ctx, d)
	if err != nil {
		return err
	}
	return s.Serve(ctx, c, d)
}

// Restarted reports that the guest which had a volume open is powered off.
func (r volumeRoutes) Restarted(ctx context.Context, d hyper.Disk) error {
	s, err := r.to(ctx, d)
	if err != nil {
		return err
	}
	return s.Restarted(ctx, d)
}
