package host

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"eucad/hyper/selinux"
	"eucad/net/keeper"
	"eucad/roles/config"
	"eucad/roles/node"
	"eucad/store/base/trouble"
)

// A front end without guests does not claim its host, so it has a lock and a keeper of its own.
const frontEndClaimFile = "/run/eucad-frontend.lock"

var frontEndKeeperDir = filepath.Join(keeper.Dir, "frontend")

// keptSockets are those that outlive this process. The zero value keeps none.
type keptSockets struct {
	*keeper.Store
	claim    io.Closer // a keeper serves one process
	troubles *trouble.List
}

// claimSockets claims a real host, and fetches the sockets that its previous eucad has left.
func claimSockets(c config.Config) (keptSockets, error) {
	if c.Hypervisor == "sim" {
		return keptSockets{}, nil
	}
	return openSockets(claimFile, keeper.Dir)
}

// frontEndSockets is claimSockets for a front end without guests. That may be the rehearsal of a restore, which must
// leave nothing behind, so one that listens on loopback keeps nothing.
func frontEndSockets(c config.Config) keptSockets {
	if apiPort(c.Listen) == nil {
		return keptSockets{}
	}
	s, err := openSockets(frontEndClaimFile, frontEndKeeperDir)
	if err != nil {
		slog.Info("API calls will be refused during restarts: only root's first front end on a host keeps its socket")
	}
	return s
}

func openSockets(lockFile, dir string) (keptSockets, error) {
	claim, err := claimHost(lockFile)
	if err != nil {
		return keptSockets{}, err
	}
	troubles := new(trouble.List)
	store, err := keeper.Open(dir, troubles)
	if err != nil {
		return keptSockets{}, errors.Join(err, claim.Close())
	}
	return keptSockets{store, claim, troubles}, nil
}

// listenAPI is frontend.Options.ListenAPI for a cloud's only front end.
func (s keptSockets) listenAPI(address string) (net.Listener, error) {
	api := s.API()
	l, err := api.Listen(address)
	api.Keep(err == nil)
	return l, err
}

// forVolumes returns nil while SELinux lacks eucad's module. A socket gets its label when it is created, so guests
// could not connect to a kept one once the host enforces the module.
func (s keptSockets) forVolumes(state selinux.State) node.SocketKeeper {
	if !state.Enabled || state.Loaded {
		return s.Store
	}
	for _, path := range s.UnixPaths() {
		s.RemoveUnix(path)
	}
	return nil
}

func (s keptSockets) close() error {
	if s.claim == nil {
		return nil
	}
	return errors.Join(s.Close(), s.claim.Close())
}

// removeKeepers ends the keeper of a host that this process has claimed, and that of a stopped front end.
func removeKeepers() (err error) {
	if claim, running := claimHost(frontEndClaimFile); running == nil {
		err = errors.Join(keeper.Remove(frontEndKeeperDir), os.Remove(frontEndClaimFile), claim.Close())
	}
	return errors.Join(err, keeper.Remove(keeper.Dir))
}
