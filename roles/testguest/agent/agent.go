// Package agent is the init of the test guest. It loads the drivers, and then performs the operations of package
// testguest itself, because the guest has no other program.
package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"eucad/net/dhcp/dhclient"
	"eucad/roles/testguest"
)

const retryEvery = 100 * time.Millisecond

// Main does not return if this process is a test guest's init.
func Main() {
	if os.Getpid() != 1 || os.Args[0] != "/init" {
		return
	}
	drivers, err := os.ReadDir("/" + testguest.DriverDir)
	if err != nil { // a container
		return
	}
	a := &agent{bootID: rand.Text(), bootErr: boot(drivers)}
	for { // the kernel panics if init exits
		testguest.Serve(os.Stdin, a.perform) // the console, which is open for writing too
		time.Sleep(retryEvery)
	}
}

func boot(drivers []os.DirEntry) error {
	_, err := term.MakeRaw(int(os.Stdin.Fd()))
	errs := []error{err, unix.Mount("dev", "/dev", "devtmpfs", 0, ""), unix.Mount("proc", "/proc", "proc", 0, "")}
	for _, d := range drivers {
		content, err := os.ReadFile(filepath.Join("/", testguest.DriverDir, d.Name()))
		if err == nil {
			err = unix.InitModule(content, "")
		}
		if err != nil && !errors.Is(err, unix.ENODEV) { // as Xen's drivers report on KVM
			errs = append(errs, fmt.Errorf("load the driver %s: %w", d.Name(), err))
		}
	}
	return errors.Join(errs...)
}

// An agent performs operations, one at a time.
type agent struct {
	bootID  string
	bootErr error
	lease   dhclient.Lease
}

func (a *agent) perform(req testguest.Request) (resp testguest.Response, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	switch req.Op {
	case testguest.Hello:
		return testguest.Response{Text: a.bootID}, a.bootErr
	case testguest.Configure:
		if a.lease, err = retry(ctx, dhclient.Configure); err == nil {
			err = serveFetch(a.bootID)
		}
		resp.Size = a.lease.MTU
	case testguest.Metadata:
		resp.Text, err = retry(ctx, func(ctx context.Context) (string, error) { return metadata(ctx, req.Text) })
	case testguest.Resolve:
		resp.Text, err = retry(ctx, func(ctx context.Context) (string, error) { return a.resolve(ctx, req.Text) })
	case testguest.Write, testguest.Verify:
		err = useDisk(ctx, req)
	case testguest.Ping:
		resp.Size, err = pathMTU(req.Addr, a.lease.MTU, req.Timeout)
	case testguest.Connect:
		err = testguest.Fetch(ctx, req.Addr, req.Text)
	default:
		err = fmt.Errorf("unknown operation %q", req.Op)
	}
	return resp, err
}

// retry calls try until it succeeds or ctx ends. It prefers an error that is not caused by the deadline.
func retry[T any](ctx context.Context, try func(context.Context) (T, error)) (v T, last error) {
	for {
		v, err := try(ctx)
		if err == nil || last == nil || ctx.Err() == nil {
			last = err
		}
		if err == nil || ctx.Err() != nil {
			return v, last
		}
		time.Sleep(retryEvery)
	}
}
