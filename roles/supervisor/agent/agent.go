// Package agent is the init of a service guest. It serves package control, and runs either a Lambda worker in a sandbox
// or a database's server.
//
// The host may save a function's guest as a template between Ready and Configure, and restore it for any account. So
// until Configure, nothing may use the network or the guest's own disk, or create a secret.
package agent

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"eucad/hyper/control"
)

const (
	program    = "/run/supervisor/eucad" // as scripts/image/pack.d/init starts it
	retryEvery = 10 * time.Millisecond

	// failedWait gives the front end time to read why Configure has failed. The next boot may succeed.
	failedWait = 30 * time.Second
)

// Main does not return if this process is a service guest's init.
func Main() {
	if os.Getpid() != 1 || os.Args[0] != program {
		return
	}
	unix.Umask(0o022)
	a := &agent{booted: make(chan struct{})}
	go func() {
		a.service, a.bootErr = boot()
		close(a.booted)
	}()
	port, err := openPort()
	if err == nil {
		err = control.Serve(port, a)
	}
	exit(err)
}

// exit makes the kernel reboot, which the host takes for a shutdown.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "eucad:", err)
	os.Exit(1)
}

// A service is what a guest is for.
type service interface {
	// start joins the network and prepares the guest's own disk. Requests come only after it has succeeded.
	start(control.Identity) error
	http.Handler
}

type agent struct {
	booted  chan struct{}
	service service
	bootErr error

	configuring  sync.Once
	identity     control.Identity
	configureErr error
	configured   atomic.Bool
}

func (a *agent) Ready(ctx context.Context) error {
	select {
	case <-a.booted:
		return a.bootErr
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *agent) Configure(id control.Identity) error {
	received := time.Now()
	if err := a.Ready(context.Background()); err != nil {
		return err
	}
	id.Time = id.Time.Add(time.Since(received))
	a.configuring.Do(func() {
		a.identity, a.configureErr = id, configure(id, a.service)
		if a.configureErr != nil {
			time.AfterFunc(failedWait, func() { exit(a.configureErr) })
		}
		a.configured.Store(a.configureErr == nil)
	})
	if id.Hostname != a.identity.Hostname || id.MAC != a.identity.MAC {
		return fmt.Errorf("this guest is already %s", a.identity.Hostname)
	}
	return a.configureErr
}

func (a *agent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !a.configured.Load() {
		http.Error(w, "this guest is not configured", http.StatusConflict)
		return
	}
	a.service.ServeHTTP(w, r)
}
