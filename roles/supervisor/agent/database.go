package agent

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/mysql"
	"eucad/api/rds/engine/postgres"
	"eucad/api/rds/server"
	"eucad/hyper/control"
	"eucad/net/link"
)

const (
	engineUser = 990
	engineDir  = "/run/database"
	volumeDir  = "/mnt"

	peerDevice = "eth1"
)

type newEngine func(engine.Host) (engine.Engine, error)

// engineOf returns nil unless the pack is a database's.
func engineOf(pack string) newEngine {
	switch {
	case strings.HasPrefix(pack, "postgres"):
		return func(h engine.Host) (engine.Engine, error) { return postgres.New(h) }
	case strings.HasPrefix(pack, "mysql"):
		return func(h engine.Host) (engine.Engine, error) { return mysql.New(h) }
	}
	return nil
}

// database is the service of RDS's guests.
type database struct {
	*server.Server
	host      engine.Host
	newEngine newEngine
}

func bootDatabase(e newEngine) (service, error) {
	go reapOrphans()
	confine, err := protectSupervisor()
	host := engine.Host{Pack: languageDir, Dir: volumeDir, Run: engineDir, UID: engineUser, GID: group,
		Confine: confine, Listen: netip.IPv4Unspecified()}
	const maxFiles = 1 << 20
	return &database{host: host, newEngine: e}, errors.Join(err,
		write(passwdFile, fmt.Sprintf("%srdsdb:x:%d:%d::%s:/bin/false\n", rootUser, engineUser, group, engineDir)),
		os.Mkdir(engineDir, 0o700), os.Chown(engineDir, engineUser, group),
		os.Mkdir("/dev/shm", 0o755), mount("shm", "/dev/shm", "tmpfs", restricted, "mode=1777"),
		mount("tmp", "/tmp", "tmpfs", restricted, "mode=1777"),
		unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: maxFiles, Max: maxFiles}),
	)
}

func (d *database) start(id control.Identity) error {
	if id.Peer == nil {
		return errors.New("a database's guest needs a peer interface")
	}
	var g errgroup.Group
	g.Go(mountVolume)
	g.Go(func() error {
		mtu, err := joinNetwork()
		if err != nil {
			return err
		}
		return joinPeers(id.Peer, mtu)
	})
	if err := g.Wait(); err != nil {
		return err
	}
	d.host.Peers = id.Peer.Network
	e, err := d.newEngine(d.host)
	if err != nil {
		return err
	}
	d.Server, err = server.New(server.Config{Host: d.host, Engine: e, Peer: id.Peer.Address.Addr(),
		StepClock: func(by time.Duration) error { return setClock(time.Now().Add(by)) }})
	if err == nil {
		go func() { exit(d.Run(context.Background())) }()
	}
	return err
}

// joinPeers configures the second interface.
func joinPeers(p *control.PeerLink, mtu int) error {
	here, err := link.Here()
	if err != nil {
		return err
	}
	defer here.Close()
	links, err := here.Dial()
	if err != nil {
		return err
	}
	defer links.Close()
	device, ok, err := links.Device(peerDevice)
	if !ok || device.MAC.String() != p.MAC {
		return errors.Join(fmt.Errorf("%s is missing, or does not have the address %s", peerDevice, p.MAC), err)
	}
	return errors.Join(
		write("/proc/sys/net/ipv4/conf/all/rp_filter", "1"), // nobody in the tenant's VPC can pass for a peer
		links.Up(device.Index, mtu),
		links.AddAddress(device.Index, p.Address),
		links.PutRoute(link.Route{Dest: p.Network, Via: p.Gateway, Device: device.Index}),
	)
}
