package cloudformation

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"

	lambda "eucad/api/lambda/wire"
	"eucad/api/service"
)

// An Invoker calls the functions of custom resources, which may take longer than a step can run. A restart loses its
// calls, and their steps then repeat them.
type Invoker struct {
	hasAWSNames func(ctx context.Context, functionARN string) (bool, error)

	life    context.Context
	stop    func()
	mu      sync.Mutex // keeps calls from starting while Run waits for the last ones
	running sync.WaitGroup
}

// NewInvoker returns an Invoker, which works until Run returns. hasAWSNames reports whether AWS's host names lead a
// function to this cloud.
func NewInvoker(hasAWSNames func(ctx context.Context, functionARN string) (bool, error)) *Invoker {
	i := &Invoker{hasAWSNames: hasAWSNames}
	i.life, i.stop = context.WithCancel(context.Background())
	return i
}

// Run waits until ctx and all calls have ended.
func (i *Invoker) Run(ctx context.Context) error {
	<-ctx.Done()
	i.mu.Lock()
	i.stop()
	i.mu.Unlock()
	i.running.Wait()
	return nil
}

// An invocation is a call in the background.
type invocation struct {
	cancel func() // ends its wait for a guest, but not a function that has started
	done   chan struct{}

	out *lambda.InvokeOutput
	err error
}

func (c *invocation) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// start begins a call. ctx has its principal, and derives from i.life.
func (i *Invoker) start(ctx context.Context, api *service.Handler, in *lambda.InvokeInput, hooks service.Hooks) (
	*invocation, error,
) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if err := i.life.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	c := &invocation{cancel: cancel, done: make(chan struct{})}
	i.running.Go(func() {
		defer func() {
			if p := recover(); p != nil {
				c.err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
			cancel()
			close(c.done)
		}()
		var out any
		out, c.err = api.Invoke(ctx, in, hooks)
		c.out, _ = out.(*lambda.InvokeOutput)
	})
	return c, nil
}
