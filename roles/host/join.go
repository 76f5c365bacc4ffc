package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/base/textfile"
)

// joinRetryMax is short, because a diskless node is out of service from the end of its old lease until it tries again.
const joinRetryMax = 5 * time.Second

// transient are the codes of the errors after which a host tries to join again; "" is any that is not a refusal.
var transient = []string{"", peer.LeaseHeld, peer.Unreachable, peer.TooManyRequests, peer.Internal}

// join returns what this host is known by in its cloud: kept from an earlier
// start, or got for the token.
func join(ctx context.Context, c config.Config) (*peer.Credentials, error) {
	dir := filepath.Join(c.Dir, "peer")
	creds, err := peer.LoadCredentials(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return creds, err
	}
	token, terr := readToken(ctx, c.TokenFile)
	switch {
	case err == nil && !joinsAgain(c.Join, token, creds):
		return creds, nil // it needs no token, so the file may be gone
	case terr != nil:
		return nil, terr
	case token == "" || c.Join == "":
		return nil, errors.New(
			"this host has not joined a cloud yet: create a token on the front end (eucad token create --role node --zone " +
				"ZONE), then start with --join HOST:PORT --token FILE",
		)
	}
	name, err := nodeName(c.Dir)
	if err != nil {
		return nil, err
	}
	role := peer.Node
	if slices.Contains(c.Roles, "cluster") {
		role = peer.Cluster
	}
	for wait := loop.RetryMin; ; wait = backoff.Next(wait, loop.RetryMin, joinRetryMax) {
		creds, err := peer.Join(ctx, peer.JoinOptions{Token: token, Address: c.Join, Name: name, Role: role,
			Zone: c.Zone, Dir: dir, Version: config.Version})
		if err == nil || !slices.Contains(transient, peer.ErrorCode(err)) || ctx.Err() != nil {
			return creds, err
		}
		slog.Warn("cannot join yet", "front_end", c.Join, "err", err)
		if !loop.Pause(ctx, clock.System, wait) {
			return nil, ctx.Err()
		}
	}
}

// joinsAgain reports whether a host that has joined brings another token: its
// zone has another head, or it goes over to another zone or cloud.
func joinsAgain(to, token string, creds *peer.Credentials) bool {
	t, err := peer.ParseToken(token)
	return err == nil && to != "" && creds.Token() != "" && t.ID != creds.Token()
}

// readToken returns the token in the named file, which may be standard input; "" for no name.
func readToken(ctx context.Context, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	if _, err := peer.ParseToken(name); err == nil {
		return name, config.ErrTokenAsArgument // a host that has joined with it still starts
	}
	f, err := os.Open(name)
	if err != nil { // without the name, which may be a truncated token
		return "", fmt.Errorf("--token is not a readable file: %w", errors.Unwrap(err))
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })() // a person may never paste it
	token, err := textfile.ReadFirstLine(name, f)
	if err != nil {
		return "", fmt.Errorf("--token: %w", err)
	}
	if token == "" {
		return "", fmt.Errorf("--token: %s is empty; eucad token create on the front end prints a token", name)
	}
	return token, nil
}

// advertised returns where other hosts reach this one: the address it has
// towards the host it joined, unless it listens on another one.
func advertised(c config.Config, toward string, known plan.Hosts) (netip.AddrPort, error) {
	listen, err := netip.ParseAddrPort(c.PeerListen)
	if err != nil {
		return listen, fmt.Errorf("--peer-listen %s is not an address such as 0.0.0.0:8774", c.PeerListen)
	}
	if !listen.Addr().IsUnspecified() {
		return listen, nil
	}
	own, err := peer.AddrToward(toward)
	for _, h := range known.Hosts { // this host may be in another network than it was
		if err == nil {
			break
		}
		if a, aerr := peer.AddrToward(h.Addr); aerr == nil {
			own, err = a, nil
		}
	}
	return netip.AddrPortFrom(own, listen.Port()), err
}
