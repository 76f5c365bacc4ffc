// Package worker runs one version of one Lambda function. A Worker is an HTTP handler, which the supervisor serves in
// a guest and the simulator in its own process. A Client calls it, and distrusts its answers.
package worker

import (
	"errors"
	"net/http"
	"sync"
	"time"
)

// A Function is the configuration of one version.
type Function struct {
	Name, Version, Runtime, Handler, Region, LogGroup string
	MemoryMiB, TmpMiB                                 int
	Env                                               map[string]string

	// Inline puts cfnresponse or cfn-response beside the code, for relative imports. By name, all code can import them.
	Inline bool
}

// Credentials are those of the function's role.
type Credentials struct{ AccessKeyID, SecretAccessKey, SessionToken string }

// A Process is an execution environment. The caller picks the slot, which runs one call at a time. A call with another
// LogStream than the slot's process has replaces that process.
type Process struct {
	Slot        int
	LogStream   string
	Credentials Credentials
}

// A Call is one invocation.
type Call struct {
	Process                        Process
	RequestID, InvokedARN, TraceID string
	ClientContext                  string // JSON, not Base64
	Timeout                        time.Duration
	Payload                        []byte `json:"-"`
}

// A Result is the outcome of a call.
type Result struct {
	Payload        []byte `json:"-"`
	Failed         bool   // FunctionError is Unhandled, and Payload is AWS's JSON error
	TimedOut       bool
	Crash          string        `json:",omitempty"` // the type and message of a failure that the runtime could not log
	Duration, Init time.Duration // Init is 0 for a warm call
	MaxMemoryMiB   int
}

const (
	maxPayload  = 6<<20 + 100 // AWS's limit for requests and responses
	maxUnzipped = 250 << 20   // AWS's limit for code and layers together
	maxEvent    = 256 << 10   // of one log event
	maxLog      = 16 << 20    // of one call
	eventCost   = 26          // counts toward maxLog for each event, as in CloudWatch Logs
	maxInit     = 2 * time.Minute

	loadPath   = "/lambda/load"
	invokePath = "/lambda/invoke"
)

// A Config describes the machine on which a Worker runs.
type Config struct {
	Root    string // holds var/task, var/runtime and opt; WriteLoaders has filled var/runtime
	Spool   string // a directory for archives that are being unpacked
	Sandbox Sandbox
	Env     map[string]string // overrides the default variables; a function's own override these

	// Interpreter returns the program for a Python or Node.js runtime.
	Interpreter func(runtime string) (string, error)
}

// A Worker serves the requests of a Client.
type Worker struct {
	config Config

	loading sync.Mutex
	used    bool

	mu    sync.Mutex
	code  *code // nil until loaded
	spare *process
	slots map[int]*slot
	live  map[*process]bool // nil after close
}

// New returns a Worker without a function.
func New(c Config) *Worker {
	return &Worker{config: c, slots: map[int]*slot{}, live: map[*process]bool{}}
}

// ServeHTTP implements http.Handler.
func (w *Worker) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	var err error
	switch r.URL.Path {
	case loadPath:
		err = w.load(r)
	case invokePath:
		err = w.serveCall(rw, r)
	default:
		err = errors.New("unknown request: this guest has an older supervisor")
	}
	if err != nil {
		http.Error(rw, err.Error(), http.StatusInternalServerError)
	}
}

// close kills all processes, and waits for them.
func (w *Worker) close() {
	w.mu.Lock()
	live := w.live
	w.live = nil
	w.mu.Unlock()
	for p := range live {
		p.stop()
	}
}
