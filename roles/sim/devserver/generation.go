package devserver

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// A generation is the cloud between two resets.
type generation struct {
	*sim.Cloud
	api, console, admin http.Handler

	end   context.CancelFunc
	atEnd func(func()) (stop func() bool)
}

const (
	nodeDiskGiB = 1 << 20 // never the limit

	// graceTime is how long a request may still use its connection after its generation has ended.
	graceTime = 2 * time.Second
)

// armTypes are EC2's Graviton types, which a real cloud cannot run.
//
//go:embed types_arm.txt
var armTypes string

// start starts the cloud in the state directory.
func (s *Server) start(ctx context.Context) (_ *generation, err error) {
	types, _ := cloud.ParseTypes(armTypes, "arm64")
	g := new(generation)
	o := sim.Options{Config: s.opt.Config, Zones: s.zones, Listen: true, Listeners: s.listeners,
		Development: frontend.Development{LocalFunctions: true,
			Alias: Key, AliasOf: rootKeyID, Scope: s.checkRegion, Types: types,
			Seed: func(ctx context.Context, tx store.Tx) error { return seed(ctx, tx, g.Cloud, s.zones) }}}
	if o.Development.Functions, err = s.localFunctions(); err != nil {
		return nil, err
	}
	if s.opt.Sim.Speed != 1 {
		o.Clock = clock.Scaled(clock.System, s.opt.Sim.Speed)
	}
	hosts, err := s.hosts()
	if err != nil {
		return nil, err
	}
	g.Cloud = sim.New(o)
	if _, err = g.AddHosts(ctx, hosts...); err == nil {
		err = g.Start(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	f := g.FrontEnd()
	g.api, g.console, g.admin = f.Endpoint(), f.WebConsole(), refuseMigration(f.Admin())
	if s.opt.CDK {
		if err := g.bootstrapCDK(ctx, s.opt.Region); err != nil {
			return nil, errors.Join(fmt.Errorf("bootstrap the CDK: %w", err), g.Close())
		}
	}
	ctx, g.end = context.WithCancel(context.WithoutCancel(ctx))
	g.atEnd = func(f func()) func() bool { return context.AfterFunc(ctx, f) }
	go func() {
		if err := g.Wait(ctx); err != nil {
			s.fail(err)
		}
	}()
	return g, nil
}

func (s *Server) hosts() (all []sim.HostOptions, err error) {
	size := cloud.Capacity{CPUs: s.opt.NodeCPUs, MemoryMiB: s.opt.NodeMemoryGiB << 10, DiskGiB: nodeDiskGiB}
	for _, zone := range s.zones {
		for n := 1; n <= s.opt.Sim.Nodes; n++ {
			x86 := sim.Node(fmt.Sprintf("sim-%s-%d", zone, n), zone, size, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
			arm := x86
			arm.Name, arm.Arch = x86.Name+"-arm", "arm64"
			x86.Devices = s.opt.PCIDevices
			h := sim.HostOptions{Node: x86}
			if err := h.SetCPU(s.opt.Sim.CPUs, n-1, s.opt.Sharing.CPUModel); err != nil {
				return nil, err
			}
			all = append(all, h, sim.HostOptions{Node: arm})
		}
	}
	return all, nil
}

// route passes requests to a handler of the current generation. They wait during a reset.
func (s *Server) route(pick func(*generation) http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		if s.current == nil {
			http.Error(w, errStopping.Error(), http.StatusServiceUnavailable)
			return
		}
		// An open console page or a stalled transfer must not block a reset.
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		answered, released := make(chan struct{}), make(chan struct{})
		stop := s.current.atEnd(func() {
			defer close(released)
			cancel()
			interrupt(w, answered)
		})
		defer func() {
			if close(answered); !stop() {
				<-released
			}
		}()
		pick(s.current).ServeHTTP(w, r.WithContext(ctx))
	})
}

// interrupt fails the reads and writes of a request that outlasts graceTime. It repeats that, because net/guard extends
// the deadlines of a transfer that makes progress.
func interrupt(w http.ResponseWriter, answered <-chan struct{}) {
	rc := http.NewResponseController(w)
	for wait := graceTime; ; wait = 10 * time.Millisecond {
		select {
		case <-answered:
			return
		case now := <-time.After(wait):
			rc.SetReadDeadline(now)
			rc.SetWriteDeadline(now)
		}
	}
}

var errStopping = errors.New("the simulator is stopping")

// replace stops the current generation once its requests have ended, and installs the next. The caller holds s.control.
func (s *Server) replace(next func() (*generation, error)) (err error) {
	old := s.current
	if old == nil {
		return nil
	}
	// Requests that arrive from now on wait at the lock. Those under way normally finish before they are cancelled.
	late := time.AfterFunc(100*time.Millisecond, old.end)
	s.mu.Lock()
	defer s.mu.Unlock()
	late.Stop()
	old.end()
	closeErr := old.Close()
	if s.current, err = next(); s.current != nil {
		return nil // what the old one could not save, on a full disk for example, was to be deleted anyway
	}
	return errors.Join(closeErr, err)
}

// reset deletes all state, and starts a new cloud. The caller holds s.control.
func (s *Server) reset(ctx context.Context) error {
	if _, err := place.Find(s.opt.Policy); err != nil { // the new cloud would not start
		return cloud.Faultf("IncorrectState", "Nothing was reset, because the policy does not load: %v", err)
	}
	err := s.replace(func() (*generation, error) {
		if err := wipe(s.opt.Dir); err != nil {
			return nil, err
		}
		return s.start(ctx)
	})
	if err != nil {
		s.fail(fmt.Errorf("reset: %w", err))
	}
	return err
}

// refuseMigration keeps the store in the state directory, where a reset can delete it.
func refuseMigration(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/database/migrate" {
			next.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(admin.Error{Code: "UnsupportedOperation",
			Message: "eucad sim uses only SQLite; to try PostgreSQL, run eucad --role all --hypervisor sim"})
	})
}
