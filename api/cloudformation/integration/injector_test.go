package integration

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/query"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
)

// An injector fails the engine's calls, and kills the front end. It spares the calls within the test's own requests.
type injector struct {
	c *cfntest.Cloud

	mu       sync.Mutex
	attempts map[string]int                   // by action, since arm
	fail     func(action string, n int) error // decides on the nth attempt; nil passes all
	injected int                              // failures and kills since arm

	db       *store.DB       // of the front end to kill at its next effect, or nil
	dead     chan struct{}   // closed once it can have no more effects
	killed   bool            // it is dead, or about to be
	held     bool            // a new front end cannot be killed yet, so its calls must wait
	pardoned map[string]bool // actions that the next front end will repeat, and must then survive
}

// simulateFaults is cfntest.Simulate with an injector.
func simulateFaults(t *testing.T, test func(*injector)) {
	in := &injector{attempts: map[string]int{}, pardoned: map[string]bool{}}
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		in.c = c
		c.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.API().ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), testRequest{}, true)))
		})
		test(in)
	}, func(o *sim.Options) { o.Development.Faults = in })
}

type testRequest struct{}

// arm sets which calls fail, and returns the attempts and the number of faults since the last time.
func (in *injector) arm(fail func(action string, n int) error) (attempts map[string]int, injected int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	attempts, injected = maps.Clone(in.attempts), in.injected
	clear(in.attempts)
	in.fail, in.injected = fail, 0
	return attempts, injected
}

// Admit implements gate.Faults.
func (in *injector) Admit(ctx context.Context, r *query.Request) (err error) {
	if ctx.Value(testRequest{}) != nil || query.FromContext(ctx).Service != "cloudformation" {
		return nil
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.killed || in.held {
		return errThrottled
	}
	action := r.Service + ":" + r.Action
	if in.attempts[action]++; in.fail != nil {
		if err = in.fail(action, in.attempts[action]); err != nil {
			in.injected++
		}
	}
	return err
}

var isRead = regexp.MustCompile(`:(Describe|Get|Head|List)`).MatchString

// Done implements gate.Faults.
func (in *injector) Done(r *http.Request, req *query.Request) {
	action := req.Service + ":" + req.Action
	if r.Context().Value(testRequest{}) != nil || !strings.HasPrefix(r.UserAgent(), "cloudformation.") ||
		isRead(action) || req.Code != "" {
		return
	}
	in.kill(func() bool {
		repeated := in.pardoned[action]
		in.pardoned[action] = len(req.Changed) == 0 // without a transaction in the store, it is not in the journal yet
		return !repeated
	})
}

// kill makes all further commits and calls of the front end fail, if it is to be killed and due agrees.
func (in *injector) kill(due func() bool) {
	in.mu.Lock()
	db, dead := in.db, in.dead
	if db == nil || in.killed || !due() {
		in.mu.Unlock()
		return
	}
	in.killed = true
	in.injected++
	in.mu.Unlock()
	db.Pause()
	close(dead)
}

// maxLives is far more than the effects of one operation on any fixture.
const maxLives = 1000

// killAtEachEffect kills and restarts the front end after each of the engine's writes and commits, until the stack has
// a final status. Nothing durable changes between two of these, so that also covers the instant before each.
func (in *injector) killAtEachEffect(s *cfntest.Stack, start func()) {
	c := in.c
	for lives := 0; lives == 0 || !cfntest.IsFinal(s.Status()); lives++ {
		if lives == maxLives {
			c.T.Fatalf("the stack is still %s after %d restarts:\n%s", s.Status(), lives, s.Events().LastOperation())
		}
		db, dead, stop := c.FrontEnd().DB(), make(chan struct{}), make(chan struct{})
		committed := db.Watch("cloudformation_stack")
		in.mu.Lock()
		in.db, in.dead, in.held = db, dead, false
		in.mu.Unlock()
		var watcher sync.WaitGroup
		watcher.Go(func() {
			select {
			case <-committed:
				in.kill(func() bool { clear(in.pardoned); return true })
			case <-stop:
			}
		})
		if lives == 0 {
			start()
		}
		killed := func() bool {
			select {
			case <-dead:
				return true
			default:
				return false
			}
		}
		func() {
			defer watcher.Wait()
			defer close(stop)
			s.Poll("progress", func() bool { return killed() || cfntest.IsFinal(s.Status()) })
		}()
		if err := c.Stop(); cloud.FaultCode(err) != "Unavailable" { // that of a task that met the paused store
			c.Must(err)
		}
		in.mu.Lock()
		in.db, in.killed, in.held = nil, false, true
		in.mu.Unlock()
		c.Must(c.Start(c.T.Context()))
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.held = false
}

// failEachAttempt fails every call once. A handler repeats its reads and its calls to S3 in each run, so those fail
// ever more rarely.
func failEachAttempt(err error) func(string, int) error {
	return func(action string, n int) error {
		step := 2
		for at := 1; at <= n; at += step {
			if at == n {
				return err
			}
			if (isRead(action) || strings.HasPrefix(action, "s3:")) && at > 1 {
				step++
			}
		}
		return nil
	}
}

var (
	errThrottled = cloud.Faultf(cloud.TooManyCalls, "Request limit exceeded.")
	errInternal  = errors.New("injected internal error")

	// After AccessDenied, a certificate's deletion would leave its validation records on purpose, as on AWS.
	errDenied = cloud.Faultf("UnauthorizedOperation", "The call is denied by the test.")
)
