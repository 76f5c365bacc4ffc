// Package pool gives each call of a function a process in a service guest.
//
// A guest serves one revision of one function, and never another. It has several slots, each with one process that
// takes one call at a time. Calls that find no free slot wait, while guests are added. A function without calls has no
// guest after some minutes, and then takes no memory here.
package pool

import (
	"context"
	"io"
	"sync"
	"time"

	"eucad/api/lambda/worker"
	"eucad/api/serviceguest"
	"eucad/store/base/clock"
)

const (
	idleTime  = 5 * time.Minute  // after which a guest without calls ends
	spareTime = 10 * time.Minute // likewise, a spare one

	// processTime is how long a process gets new calls. Its credentials must outlast that by the longest call.
	processTime = time.Hour

	// CredentialTime is for how long Function.Credentials must be valid.
	CredentialTime = 2 * time.Hour
)

// A Worker runs the processes of one guest; see worker.Client.
type Worker interface {
	Load(ctx context.Context, f worker.Function, code io.Reader, layers ...io.Reader) error
	Invoke(ctx context.Context, c worker.Call, log func(string)) (worker.Result, error)
}

// Connect returns the Worker of a guest, and what releases it after the guest's end.
type Connect func(*serviceguest.Guest) (_ Worker, release func())

// A Function is one revision of a function's version.
type Function struct {
	Account  string
	ARN      string // with its version
	Version  string
	Revision string // changes with its code and configuration

	Pack              string // "" for a provided runtime
	MemoryMiB, TmpMiB int
	Network           serviceguest.Network

	Load        func(context.Context, *serviceguest.Guest, Worker) error
	Credentials func(context.Context) (worker.Credentials, error)
}

// A Pool has the guests of all functions.
type Pool struct {
	keeper  *serviceguest.Keeper
	connect Connect
	clock   clock.Clock

	life    context.Context // of guests and their calls, which outlast the requests that start them
	stop    func()
	running sync.WaitGroup

	mu     sync.Mutex
	groups map[groupKey]*group
	spares map[spareKey]*spare
}

// New returns a Pool, which works until Run returns.
func New(keeper *serviceguest.Keeper, connect Connect) *Pool {
	p := &Pool{keeper: keeper, connect: connect, clock: keeper.DB.Clock(), groups: map[groupKey]*group{},
		spares: map[spareKey]*spare{}}
	p.life, p.stop = context.WithCancel(context.Background())
	return p
}

// Run waits until ctx ends, and then ends all calls and guests.
func (p *Pool) Run(ctx context.Context) error {
	<-ctx.Done()
	p.mu.Lock()
	p.stop()
	p.mu.Unlock()
	p.running.Wait()
	return nil
}

// spawn runs f unless the pool has stopped. p.mu is held.
func (p *Pool) spawn(f func()) {
	if p.life.Err() == nil {
		p.running.Go(f)
	}
}

// Retire ends the guests of the matching functions once their calls have finished.
func (p *Pool) Retire(matches func(*Function) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.groups {
		if matches(g.Function) {
			g.retired = true
			g.endIfUnused()
		}
	}
}
