package place

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"go.starlark.net/starlark"

	"eucad/store/base/textfile"
	"eucad/store/cloud/place/metered"
)

// Bounds of a site's policy. A launch waits for it, and others for the launch.
const (
	maxSource     = 256 << 10   // bytes of the file
	maxSteps      = 5_000_000   // of the interpreter in one decision; 1,000 nodes take some 20,000
	maxTime       = time.Second // of one decision; a busy machine needs longer than it should
	maxMemory     = 128 << 20   // bytes that one decision allocates
	maxWork       = 50_000_000  // elements that its operators and built-ins visit
	maxOperation  = 4_000_000   // and that one of them visits
	maxReplayTime = time.Minute // a last resort: the other limits end a call long before
	maxFailures   = 100         // that are told apart, so that each is logged once
)

// A signature describes a function that a Script can define.
type signature struct {
	name, params string
	least, most  int           // parameters
	timeFactor   time.Duration // times maxTime
}

var signatures = []signature{
	{"place", "need, nodes", 2, 2, 1},
	{"admit", "need, account", 2, 2, 1},
	{"preempt", "need, nodes", 2, 2, 1},
	{"price", "zone, type, usage", 3, 3, 1}, // load is a keyword
	{"consolidate", "nodes", 1, 2, 10},      // it may read every instance, and no launch waits for it
}

func (s signature) String() string { return s.name + "(" + s.params + ")" }

// Find returns the policy of a name, or the one in a file whose name ends in .star.
func Find(name string, options ...Option) (Policy, error) {
	if IsScript(name) {
		return Load(name, options...)
	}
	if settings, ok := strings.CutPrefix(name, balanceName+":"); ok {
		return parseBalance(settings)
	}
	var names []string
	for _, p := range Policies() {
		if p.Name() == name {
			return p, nil
		}
		names = append(names, p.Name())
	}
	return nil, fmt.Errorf("unknown placement policy %q; use one of %s, or a FILE.star", name,
		strings.Join(names, ", "))
}

// A Script is a policy that a site wrote itself: a file in Starlark, which is read again when it changes. It defines
// at least one of the functions that docs/research/scheduling-policies.md describes. Its methods can be called
// concurrently.
type Script struct {
	file          string
	steps         uint64
	time          time.Duration
	now           func() time.Time // real time: it measures what the script costs this process
	deterministic bool
	rosters       sync.Pool
	seed          uint64
	printed       printed
	parent        *Script // of a fork
	meter         Meter

	mu        sync.Mutex
	read      os.FileInfo          // the file as it was last read
	source    string               // of the last version that loaded, which stays in effect
	functions map[string]*function // likewise
	err       error                // why the present version does not load
	health
}

// A function is one that a version of a Script defines.
type function struct {
	*starlark.Function
	timeFactor time.Duration
	penalty    time.Time // see slowPenalty
	busy       time.Time // see busyFactor
	exceeded   int       // calls that have reached a limit
	cause      error     // of its suspension
}

// An Option changes how a Script runs.
type Option func(*Script)

// Deterministic makes a Script's decisions independent of real time, for replay. The file is read once.
func Deterministic() Option { return func(s *Script) { s.deterministic = true } }

// Load returns the policy in a file, which must be good to begin with.
func Load(file string, options ...Option) (*Script, error) {
	s := &Script{file: file, steps: maxSteps, time: maxTime, now: time.Now, seed: 1}
	s.rosters.New = func() any { return new(roster) }
	for _, o := range options {
		o(s)
	}
	if s.read, s.err = os.Stat(file); s.err == nil {
		s.err = s.load()
	}
	return s, s.err
}

// Fork returns a deterministic copy of s for one run of a replay, with its own state, random numbers and output. It
// does not read the file again. Its failures are also among the Problems of s.
func (s *Script) Fork(seed uint64, output func(line int, text string)) (*Script, error) {
	s.mu.Lock()
	f := &Script{file: s.file, source: s.source, steps: s.steps, time: s.time, now: s.now, deterministic: true,
		seed: seed, parent: s}
	s.mu.Unlock()
	f.rosters.New, f.printed.to = s.rosters.New, output
	return f, f.execute(f.source)
}

// Name returns the name of the file.
func (s *Script) Name() string { return filepath.Base(s.file) }

// defines reports whether a call of the function could decide anything or fail.
func (s *Script) defines(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refresh()
	return s.functions[name] != nil
}

// refresh reads the file when it is not what was read.
func (s *Script) refresh() {
	if s.deterministic {
		return
	}
	info, err := os.Stat(s.file)
	was := s.read
	switch s.read = info; {
	case err != nil:
		s.err = err
	case was != nil && os.SameFile(was, info) && was.Size() == info.Size() && was.ModTime().Equal(info.ModTime()) &&
		was.Mode() == info.Mode():
		return
	default:
		s.logged, s.problems = nil, nil
		if s.err = s.load(); s.err == nil {
			slog.Info("loaded the changed policy", "policy", s.file)
			return
		}
	}
	s.record("", s.err)
}

func (s *Script) load() error {
	f, err := textfile.ReadRegular(s.file)
	if err != nil {
		return err
	}
	if len(f.Text) > maxSource {
		return fmt.Errorf("%s is larger than %d bytes", s.file, maxSource)
	}
	if err := s.execute(f.Text); err != nil {
		return err
	}
	s.source = f.Text
	for _, p := range s.unused {
		slog.Warn("the policy has a function that eucad does not call", "policy", s.file, "err", p.Err)
	}
	return nil
}

// execute runs the top level of the source.
func (s *Script) execute(source string) error {
	var module metered.Module
	_, err := s.bounded(s.time, func(m *metered.Meter) (err error) {
		module, err = m.Load(s.file, source, s.seed)
		return err
	})
	if _, is := errors.AsType[*starlark.EvalError](err); is { // syntax errors have their position already
		return fmt.Errorf("%s: %w", s.file, s.where(err))
	}
	if err != nil {
		return err
	}
	return s.bind(module)
}

// bind finds the functions. A policy that only places may have a helper or a variable with the name of another
// function, so a mismatch there is no reason to refuse the file. The exception is admit, without which every
// launch would be accepted.
func (s *Script) bind(module metered.Module) error {
	functions, unused := map[string]*function{}, []Problem(nil)
	var all []string
	for _, sig := range signatures {
		all = append(all, sig.String())
		f, ok := module.Globals[sig.name].(*starlark.Function)
		if !ok {
			continue
		}
		if f.NumParams() >= sig.least && f.NumParams() <= sig.most {
			functions[sig.name] = &function{Function: f, timeFactor: sig.timeFactor}
			continue
		}
		err := fmt.Errorf("%s:%d: %s has other parameters than %s", s.file, f.Position().Line, sig.name, sig)
		if sig.name == "place" || sig.name == "admit" || functions["place"] == nil {
			return err
		}
		unused = append(unused, Problem{Function: sig.name, Err: fmt.Errorf("%w, so eucad does not call it", err)})
	}
	if len(functions) == 0 {
		return fmt.Errorf("%s does not define any of %s", s.file, strings.Join(all, ", "))
	}
	for _, id := range module.Unused {
		reported := slices.ContainsFunc(unused, func(p Problem) bool { return p.Function == id.Name })
		if functions[id.Name] == nil && !reported && len(unused) < maxFailures {
			unused = append(unused, Problem{Function: id.Name, Err: fmt.Errorf(
				"%s:%d: nothing calls %s; eucad calls only these, at the top level of the file: %s",
				s.file, id.NamePos.Line, id.Name, strings.Join(all, ", "))})
		}
	}
	s.functions, s.unused = functions, unused
	return nil
}

// call runs a function, and gives its result to accept. It returns ErrUndecided if the function is not defined.
func (s *Script) call(name string, args starlark.Tuple, accept func(starlark.Value) error) error {
	f, err := s.begin(name)
	if err != nil {
		return err
	}
	var got starlark.Value
	limit := s.time * f.timeFactor
	cost, err := s.bounded(limit, func(m *metered.Meter) (err error) {
		got, err = m.Call(f.Function, args[:f.NumParams()])
		return err
	})
	if err != nil {
		err = s.where(err)
	} else {
		err = accept(got)
	}
	s.noteCost(f, cost, err)
	if err != nil && !errors.Is(err, ErrNowhere) {
		s.noteFailure(name, err)
	}
	return err
}

// begin returns a function that may be called now.
func (s *Script) begin(name string) (*function, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refresh()
	f := s.functions[name]
	switch {
	case f == nil:
		return nil, ErrUndecided
	case s.suspended(f):
		err := fmt.Errorf("%s is suspended, because its recent calls were too costly: %w", name, f.cause)
		s.failures++
		s.record(name, err)
		return nil, err
	}
	return f, nil
}

// where adds to a failure the line of the file that it came from.
func (s *Script) where(err error) error {
	if e, ok := errors.AsType[*starlark.EvalError](err); ok {
		for i := range e.CallStack {
			if pos := e.CallStack.At(i).Pos; pos.Filename() == s.file {
				return fmt.Errorf("line %d: %s", pos.Line, clip(e.Msg))
			}
		}
	}
	return err
}

// A cost is what one call has used.
type cost struct {
	exceeded bool // it has reached a limit
	time     time.Duration
}

// bounded calls f within the limits of one decision.
func (s *Script) bounded(limit time.Duration, f func(*metered.Meter) error) (cost, error) {
	if s.deterministic {
		limit = maxReplayTime
	}
	began := s.now()
	exceeded, err := metered.Run(metered.Limits{Steps: s.steps, Time: limit, Memory: maxMemory, Work: maxWork,
		Operation: maxOperation}, func(m *metered.Meter) error {
		m.Print = s.print
		return f(m)
	})
	return cost{exceeded, s.now().Sub(began)}, err
}

// IsScript reports whether the name of a policy is that of a Starlark file.
func IsScript(name string) bool { return strings.HasSuffix(strings.ToLower(name), ".star") }
