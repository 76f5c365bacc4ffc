// Package agent is the init of a service guest. It serves package control, and runs a Lambda worker in a sandbox.
//
// The host may save the guest's memory as a template between Ready and Configure, and restore it for any account. So
// until Configure, nothing may use the network or the scratch disk, or create a secret.
package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/lambda/worker"
	"eucad/hyper/control"
)

const (
	program    = "/run/supervisor/eucad" // as scripts/image/pack.d/init starts it
	retryEvery = 10 * time.Millisecond
)

// Main does not return if this process is a service guest's init.
func Main() {
	if os.Getpid() != 1 || os.Args[0] != program {
		return
	}
	unix.Umask(0o022)
	a := &agent{booted: make(chan struct{}), sandbox: newSandbox()}
	a.config = worker.Config{Root: "/", Spool: scratchDir, Sandbox: a.sandbox, Interpreter: a.interpreter,
		Env: trustVariables}
	a.worker = worker.New(a.config)
	go func() {
		a.bootErr = a.boot()
		close(a.booted)
	}()
	port, err := openPort()
	if err == nil {
		err = control.Serve(port, a)
	}
	fmt.Fprintln(os.Stderr, "eucad:", err)
	os.Exit(1) // the kernel restarts the guest
}

type agent struct {
	config  worker.Config
	worker  *worker.Worker
	sandbox *sandbox

	booted  chan struct{}
	bootErr error
	runtime string // the name of the runtime's pack, if there is one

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
		a.identity, a.configureErr = id, a.configure(id)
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
	a.worker.ServeHTTP(w, r)
}

func (a *agent) interpreter(runtime string) (string, error) {
	switch {
	case a.runtime == "":
		return "", errors.New("this guest has no pack for " + runtime)
	case runtime != a.runtime:
		return "", fmt.Errorf("the function needs %s, but this guest has %s", runtime, a.runtime)
	case a.hasPython():
		return languageDir + "/bin/" + runtime, nil
	}
	return languageDir + "/bin/node", nil
}
