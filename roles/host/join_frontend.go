package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/member"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
)

// JoinFrontEnd makes this host a further front end if c has a token that it has not used yet. The URL of the
// database is then in c.Dir.
func JoinFrontEnd(ctx context.Context, c config.Config) error {
	if c.Join == "" && c.TokenFile == "" {
		return nil
	}
	token, err := readToken(ctx, c.TokenFile)
	parsed, _ := peer.ParseToken(token) // member.Join explains a bad one
	if hasCloud(c.Dir) {                // it needs no token, so the file may be gone or a head's
		joined, err := member.ReadJoined(c.Dir)
		if err != nil || c.Join == "" || parsed.Role != peer.FrontEnd || parsed.ID == joined.Token {
			return err
		}
	}
	if err != nil {
		return err
	}
	if token == "" || c.Join == "" {
		return errors.New("a further front end needs both --join HOST:PORT and --token FILE; create the token with " +
			"eucad token create --role frontend")
	}
	name, err := nodeName(c.Dir)
	if err != nil {
		return err
	}
	if err := checkHeadCanStay(c, parsed); err != nil {
		return err
	}
	for wait := loop.RetryMin; ; wait = backoff.Next(wait, loop.RetryMin, loop.RetryMax) {
		if err = member.Join(ctx, c, name, token); !errors.Is(err, member.ErrUnreachable) {
			break
		}
		slog.Warn("cannot join yet", "err", err)
		if !loop.Pause(ctx, clock.System, wait) {
			return ctx.Err()
		}
	}
	if err != nil {
		return err
	}
	slog.Info("joined as a front end", "node", name)
	// The head of this host may have been removed with its front end, so it joins again as well.
	return peer.ForgetCredentials(filepath.Join(c.Dir, "peer"))
}

// hasCloud reports whether dir is the state directory of a front end.
func hasCloud(dir string) bool {
	_, noStore := os.Stat(filepath.Join(dir, frontend.StoreFile))
	_, noKey := os.Stat(filepath.Join(dir, frontend.StoreFile+store.KeySuffix))
	return noStore == nil || noKey == nil
}

// IsWholeSimulator reports whether --role all --hypervisor sim is a whole simulated cloud, and not one host of a
// cloud with a database. Only a host has a file with its name, so the first start decides.
func IsWholeSimulator(c config.Config) bool {
	if c.Database == "" {
		return true
	}
	_, err := os.Stat(filepath.Join(c.Dir, "name"))
	return err != nil && (hasCloud(c.Dir) || c.PeerListen == "" || c.Sim != config.Default().Sim)
}

// checkHeadCanStay returns an error if this host is a node or head that could not go on beside a front end.
func checkHeadCanStay(c config.Config, t peer.Token) error {
	creds, err := headCredentials(c)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !t.IsFor(creds):
		return errors.New("this host is a head in another cloud: choose another --dir, or run eucad purge --yes")
	case creds.Identity().Zone != ownZone(c):
		return fmt.Errorf("this host is a head of %s, but front ends can be heads only in %s", creds.Identity().Zone,
			ownZone(c))
	case !slices.Contains(c.Roles, "all"):
		return errors.New("this host is a head: join with --role all, so that it remains one")
	}
	return nil
}
