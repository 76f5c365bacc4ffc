package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"path/filepath"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/store/base/clock"
	"eucad/store/base/trouble"
)

const enrollEvery = 250 * time.Millisecond

// ownZone is the zone of every --role all host.
func ownZone(c config.Config) string { return c.Region + "a" }

// headCredentials returns those that the head and node has kept. The error is fs.ErrNotExist if it has none.
func headCredentials(c config.Config) (*peer.Credentials, error) {
	creds, err := peer.LoadCredentials(filepath.Join(c.Dir, "peer"))
	if err == nil && creds.Identity().Role != peer.Cluster {
		return nil, errors.New("this host has joined as a node: drain it, run eucad node remove on a front end and " +
			"eucad purge --yes here, and then join with --role all")
	}
	return creds, err
}

// enrollHead returns the credentials of the head and node. If it has none yet, it waits for a leader, and joins
// with a token that it asks for on this host's own admin socket.
func enrollHead(ctx context.Context, c config.Config, troubles *trouble.List) (*peer.Credentials, error) {
	zone := ownZone(c)
	creds, err := headCredentials(c)
	switch {
	case err == nil && creds.Renewable():
		return creds, nil
	case err == nil:
		zone = creds.Identity().Zone
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	const what = "the head and node of this host"
	defer troubles.Clear(what)
	e := enrollment{dir: c.Dir, zone: zone, api: admin.NewClient(c.Dir)}
	for start := time.Now(); ; {
		creds, err := e.try(ctx)
		if code := peer.ErrorCode(err); err == nil || code == peer.NameTaken {
			return creds, err
		}
		slog.Debug("the head and node cannot join yet", "err", err)
		wait := enrollEvery
		if time.Since(start) > time.Minute {
			troubles.Set(what, fmt.Errorf("it cannot join: %w", err), "check eucad frontend list for a leader")
			wait = 5 * time.Second // the leader limits joins from one address
		}
		if !clock.Sleep(ctx, clock.System, wait) {
			return nil, ctx.Err()
		}
	}
}

// An enrollment is the state of enrollHead between attempts.
type enrollment struct {
	dir, zone string
	api       *admin.Client
	token     string
}

func (e *enrollment) try(ctx context.Context) (*peer.Credentials, error) {
	name, err := nodeName(e.dir)
	if err != nil {
		return nil, err
	}
	if e.token == "" {
		q := url.Values{"role": {"cluster"}, "zone": {e.zone}, "name": {name}, "life": {time.Hour.String()}}
		var t admin.Token
		if err := e.api.Call(ctx, "POST", "/tokens?"+q.Encode(), &t); err != nil {
			return nil, err
		}
		e.token = t.Token
	}
	all, err := e.api.FrontEnds(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range all {
		if !f.Leader {
			continue
		}
		creds, err := peer.Join(ctx, peer.JoinOptions{Token: e.token, Address: f.Address, Name: name,
			Dir: filepath.Join(e.dir, "peer"), Version: config.Version})
		if peer.ErrorCode(err) == peer.TokenExpired {
			e.token = ""
		}
		return creds, err
	}
	return nil, errors.New("no front end leads")
}
