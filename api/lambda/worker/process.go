package worker

import (
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
)

// A process is an execution environment: a runtime with its own Runtime API and output.
type process struct {
	child  Child
	output *output
	stream string // the Process.LogStream that it was started for

	environment chan map[string]string // for a spare, once it has a function
	calls       chan *invocation       // waits for the runtime's next request
	current     atomic.Pointer[invocation]
	initialized sync.Once
	outcomes    chan outcome // one for the initialization, and one for each call

	exited chan struct{}
	exit   Exit
}

// An outcome is what a runtime has reported.
type outcome struct {
	payload []byte
	failed  bool
}

// Prestart starts an interpreter for the first call to use, before the function is known. memoryMiB is the most that
// the function could have.
func (w *Worker) Prestart(runtime string, memoryMiB int) error {
	interpreter, err := w.config.Interpreter(runtime)
	if err != nil {
		return err
	}
	c := &code{Function: Function{Runtime: runtime, MemoryMiB: memoryMiB}, interpreter: interpreter, ordinary: true}
	p, err := w.start(c, w.config.defaults(runtime))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spare = p
	return err
}

// newProcess returns a process that is initializing the function.
func (w *Worker) newProcess(c *code, id Process) (p *process, err error) {
	w.mu.Lock()
	p, w.spare = w.spare, nil
	w.mu.Unlock()
	env := w.variables(c.Function, id)
	if p == nil || !c.ordinary || p.hasExited() {
		w.discard(p)
		if p, err = w.start(c, env); err != nil {
			return nil, err
		}
	}
	if err := p.child.Limit(c.MemoryMiB, c.TmpMiB); err != nil {
		w.discard(p)
		return nil, err
	}
	p.stream = id.LogStream
	p.environment <- env
	return p, nil
}

func (w *Worker) start(c *code, env map[string]string) (*process, error) {
	args, err := w.arguments(c)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r, pipe, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	defer pipe.Close()
	env["AWS_LAMBDA_RUNTIME_API"] = l.Addr().String()
	child, err := w.config.Sandbox.Start(Command{Args: args, Env: environ(env), Dir: w.path(taskDir), Output: pipe,
		Forkable: c.ordinary && languageOf(c.Runtime) == python})
	if err != nil {
		l.Close()
		r.Close()
		if e, ok := errors.AsType[*fs.PathError](err); ok && e.Op == "fork/exec" {
			return nil, explainExec(e)
		}
		return nil, err
	}
	p := &process{child: child, output: newOutput(r), environment: make(chan map[string]string, 1),
		calls: make(chan *invocation, 1), outcomes: make(chan outcome, 1), exited: make(chan struct{})}
	server := &http.Server{Handler: p}
	go server.Serve(l)
	go func() {
		p.exit = child.Wait()
		server.Close()
		p.output.close()
		close(p.exited)
	}()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.live == nil {
		p.stop()
		return nil, errors.New("the worker is closed")
	}
	w.live[p] = true
	return p, nil
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

func (p *process) stop() {
	p.child.Kill()
	<-p.exited
}

// discard stops p, unless it is nil.
func (w *Worker) discard(p *process) {
	if p == nil {
		return
	}
	p.stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.live, p)
}
