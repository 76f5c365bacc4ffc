package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"eucad/hyper/disk"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/lead"
	"eucad/roles/frontend/member"
	"eucad/roles/peer"
)

const (
	peerPort = 8774 // the default of --peer-listen

	// headOffset is added to the port of --peer-listen for the head and node of --role all with a database. The
	// ports in between are those of the front end's gossip, the mesh and the web console.
	headOffset = 10
)

// RunHalves plays --role all with a database: a front end, and a head and node that reaches the leader over the
// network like any other, so that guests do not depend on which front end leads.
func RunHalves(ctx context.Context, c config.Config) (err error) {
	at, err := frontEndAddr(c)
	if err != nil {
		return err
	}
	if _, err := headCredentials(c); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	half := &headHalf{settings: c, alone: c.PeerListen == "" && at.Addr().IsLoopback()}
	c.PeerListen = at.String()
	r := &remote{c: c, half: half}
	r.c.Roles, r.c.PeerListen = []string{"cluster", "node"}, headAddr(at).String()
	r.c.PublicRange = netip.Prefix{} // the zone uses the cloud's
	r.c.Join, r.c.TokenFile = "", ""

	name, err := nodeName(c.Dir)
	if err != nil {
		return err
	}
	sockets, err := claimSockets(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sockets.close()) }()
	r.host.sockets = sockets
	front, err := member.Open(ctx, c, name, &r.troubles)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	// The front end stops first: it hands the lead over while this host's guests still have their volumes.
	rest, stop := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer stop()
		return runMember(ctx, c, name, front, sockets, lead.Options{Troubles: &r.troubles, FrontEnd: frontend.Options{
			Orphans: half, Gauges: half.gauges,
			// Guests that were launched before the migration are based on files in images.
			IsBase: func(hash string) bool { return disk.IsBase(filepath.Join(c.Dir, "node"), hash) }}})
	})
	g.Go(func() error {
		creds, err := enrollHead(rest, c, &r.troubles)
		if err == nil {
			err = r.play(rest, creds)
		}
		if rest.Err() != nil && errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	})
	return g.Wait()
}

// frontEndAddr returns where the front end of RunHalves listens for hosts. Without --peer-listen that is the address
// toward the cloud that it joined, or loopback on a host that is alone.
func frontEndAddr(c config.Config) (netip.AddrPort, error) {
	if c.PeerListen != "" {
		at, err := peerAddr(c)
		if err == nil && (at.Port() == 0 || at.Port() > 65535-headOffset-2) {
			err = fmt.Errorf("--peer-listen %s: choose a port such as %d, because eucad also uses the %d after it",
				c.PeerListen, peerPort, headOffset+2)
		}
		return at, err
	}
	joined, err := member.ReadJoined(c.Dir)
	if err != nil || joined.Address == "" {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), peerPort), err
	}
	own, err := peer.AddrToward(joined.Address)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("cannot tell this host's address; set --peer-listen: %w", err)
	}
	return netip.AddrPortFrom(own, peerPort), nil
}

func headAddr(frontEnd netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(frontEnd.Addr(), frontEnd.Port()+headOffset)
}
