package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Local returns a worker in this process, for the simulator. Its functions are ordinary processes of this user,
// without isolation and without limits for memory and /tmp. They see env (NAME=VALUE), and of this process's variables
// only PATH. dir must be new or empty. stop kills the processes, and leaves dir to the caller.
func Local(dir string, env ...string) (rt http.RoundTripper, stop func()) {
	root, err := filepath.Abs(dir)
	c := Config{Root: root, Spool: root, Sandbox: noSandbox{}, Interpreter: findInterpreter, Env: map[string]string{
		"PATH":   os.Getenv("PATH") + ":" + filepath.Join(root, layerDir, "bin"),
		"TMPDIR": filepath.Join(root, "tmp"),
		"LANG":   "C.UTF-8", // which needs no installed locale
	}}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		c.Env[name] = value
	}
	w := New(c)
	for _, name := range []string{taskDir, layerDir, "tmp"} {
		err = cmp.Or(err, os.MkdirAll(w.path(name), 0o700))
	}
	// ES modules ignore NODE_PATH, but search the parents of their directory.
	err = cmp.Or(err, WriteLoaders(root), os.Symlink("../opt/nodejs/node_modules", w.path("var/node_modules")))
	return inProcess{w, err}, w.close
}

// findInterpreter returns this host's interpreter for a runtime, if it has exactly that version.
func findInterpreter(runtime string) (string, error) {
	names := []string{runtime, "python3"}
	query := []string{"-ISc", `import sys; print("python%d.%d" % sys.version_info[:2], sys.executable)`}
	if languageOf(runtime) == node {
		names = []string{"node" + versionOf(runtime), "node"}
		query = []string{"-p", "`nodejs${parseInt(process.versions.node)}.x ${process.execPath}`"}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	found := "is not installed"
	for _, name := range names {
		out, err := exec.CommandContext(ctx, name, query...).Output()
		if err != nil {
			continue
		}
		version, path, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
		if version == runtime {
			return path, nil
		}
		found = "is " + version
	}
	return "", fmt.Errorf("the function needs %s, but this host's %s %s: put %s on the simulator's PATH",
		runtime, names[1], found, names[0])
}

// inProcess is a RoundTripper that calls a handler, and streams its answer.
type inProcess struct {
	handler http.Handler
	broken  error
}

func (t inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.broken != nil {
		return nil, errors.Join(t.broken, r.Body.Close())
	}
	body, pipe := io.Pipe()
	w := &pipeResponse{pipe: pipe, header: http.Header{}, status: make(chan int, 1)}
	stop := context.AfterFunc(r.Context(), func() { pipe.CloseWithError(r.Context().Err()) })
	go func() {
		defer stop()
		t.handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		pipe.CloseWithError(r.Context().Err())
		r.Body.Close()
	}()
	return &http.Response{StatusCode: <-w.status, Body: body}, nil
}

type pipeResponse struct {
	pipe    *io.PipeWriter
	header  http.Header
	started sync.Once
	status  chan int
}

func (w *pipeResponse) Header() http.Header    { return w.header }
func (w *pipeResponse) WriteHeader(status int) { w.started.Do(func() { w.status <- status }) }

func (w *pipeResponse) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.pipe.Write(p)
}

type noSandbox struct{}

func (noSandbox) Start(c Command) (Child, error) {
	cmd := &exec.Cmd{Path: c.Args[0], Args: c.Args, Env: c.Env, Dir: c.Dir, Stdout: c.Output, Stderr: c.Output,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	return &processGroup{cmd: cmd}, cmd.Start()
}

type processGroup struct {
	cmd *exec.Cmd

	mu    sync.Mutex
	ended bool // its ID may be another group's now
}

func (g *processGroup) signal(s syscall.Signal) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended {
		return os.ErrProcessDone
	}
	g.ended = s == syscall.SIGKILL
	return syscall.Kill(-g.cmd.Process.Pid, s)
}

func (*processGroup) Limit(int, int) error { return nil }
func (g *processGroup) Kill()              { g.signal(syscall.SIGKILL) }

func (g *processGroup) Freeze(frozen bool) error {
	if frozen {
		return g.signal(syscall.SIGSTOP)
	}
	return g.signal(syscall.SIGCONT)
}

// MaxMemoryMiB returns 0 on macOS, and after the exit.
func (g *processGroup) MaxMemoryMiB() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.cmd.Process.Pid))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	fmt.Sscan(peak, &kib)
	return kib >> 10
}

func (g *processGroup) Wait() (e Exit) {
	g.cmd.Wait()
	g.Kill()
	if state := g.cmd.ProcessState; state != nil {
		e.Status = state.Sys().(syscall.WaitStatus)
	}
	return e
}
