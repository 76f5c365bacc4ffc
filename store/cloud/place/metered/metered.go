// Package metered runs Starlark with limits on steps, time, memory and the work of built-in operations.
//
// The interpreter counts steps, and can be cancelled between them. But one step, such as [0] * n or max(range(n)), can
// take any amount of memory and time. So Load rewrites the syntax tree (rewrite.go): each such operation becomes a call
// of a guard (guard.go), which computes its cost from the operands (operator.go, builtin.go) and charges it before the
// interpreter's own code runs. What is left without a guard has a small, constant cost for each step.
//
// Costs are computed and not measured, so a call has the same outcome on every machine. A child process with resource
// limits would need no cost model, but each decision would pay for copying its arguments.
//
// Files also get math, sum, random and state (library.go), and a print whose output is bounded (print.go).
//
// The caller's own values must be cheap to compare and to print, and so must their attributes.
package metered

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

// Limits apply to one Run.
type Limits struct {
	Steps     uint64
	Time      time.Duration
	Memory    int // bytes allocated, including those that have become garbage
	Work      int // elements that operators and built-ins visit
	Operation int // the same for one of them, which Time cannot interrupt
}

const (
	maxIntBits = 2048 // so that arithmetic takes constant time; every float fits
	maxDepth   = 1000 // of values and expressions, which the interpreter walks recursively
)

// A Meter is the state of one Run.
type Meter struct {
	Print Printer // optional

	thread       starlark.Thread
	limits       Limits
	memory, work int
}

const meterKey = "meter"

// A limitError is the panic that ends a Run at a limit. It saves every cost function from returning an error.
type limitError struct{ error }

// Run calls f with a new Meter, and reports whether it has reached a limit.
func Run(limits Limits, f func(*Meter) error) (exceeded bool, err error) {
	m := &Meter{limits: limits}
	m.thread.SetLocal(meterKey, m)
	m.thread.SetMaxExecutionSteps(limits.Steps)
	timer := time.AfterFunc(limits.Time, func() { m.thread.Cancel(fmt.Sprintf("longer than %s", limits.Time)) })
	defer func() {
		switch p := recover().(type) {
		case nil:
		case limitError:
			exceeded, err = true, p.error
		default: // the interpreter panics on some overflows
			err = fmt.Errorf("the interpreter failed: %v", p)
		}
		exceeded = !timer.Stop() || exceeded || m.thread.Steps >= limits.Steps
	}()
	return false, f(m)
}

// A Module is a file that has been executed. Its functions can be called concurrently, each in its own Run.
type Module struct {
	Globals starlark.StringDict // frozen
	Unused  []*syntax.Ident     // the names of functions that the file never refers to
}

// Load executes a file. The Module has a state of its own, and random numbers that follow from seed.
func (m *Meter) Load(filename string, source any, seed uint64) (Module, error) {
	file, err := new(syntax.FileOptions).Parse(filename, source, 0)
	if err != nil {
		return Module{}, err
	}
	unused, err := rewrite(file)
	if err != nil {
		return Module{}, err
	}
	predeclared := guards()
	maps.Copy(predeclared, library(seed))
	program, err := starlark.FileProgram(file, predeclared.Has)
	if err != nil {
		return Module{}, err
	}
	globals, err := program.Init(&m.thread, predeclared)
	if err != nil {
		return Module{}, err
	}
	w := walk{m: m, frozen: map[starlark.Value]bool{}}
	for _, name := range globals.Keys() {
		w.add(globals[name], 0)
		globals[name].Freeze()
	}
	return Module{globals, unused}, nil
}

// Call calls a function of a Module. The result is small enough to be copied.
func (m *Meter) Call(f *starlark.Function, args starlark.Tuple) (starlark.Value, error) {
	result, err := starlark.Call(&m.thread, f, args, nil)
	if err == nil {
		m.weigh(result)
	}
	return result, err
}

func (m *Meter) exceed(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if m.thread.CallStackDepth() == 0 {
		panic(limitError{errors.New(text)})
	}
	panic(limitError{&starlark.EvalError{Msg: text, CallStack: m.thread.CallStack()}})
}

// fit checks that n items of a size could be allocated.
func (m *Meter) fit(n, size int) {
	if size > 0 && n > (m.limits.Memory-m.memory)/size {
		m.exceed("too much memory: the limit is %d MiB", m.limits.Memory>>20)
	}
}

// allocate charges for n items of a size.
func (m *Meter) allocate(n, size int) {
	m.fit(n, size)
	m.memory += max(n, 0) * size
}

// checkOperation checks that one operation may visit n elements of a weight.
func (m *Meter) checkOperation(n, weight int) {
	if weight > 0 && n > m.limits.Operation/weight {
		m.exceed("too much work: one operation may visit %d elements", m.limits.Operation)
	}
}

// visit charges for an operation that visits n elements of a weight.
func (m *Meter) visit(n, weight int) {
	m.checkOperation(n, weight)
	if m.work += n * weight; m.work > m.limits.Work {
		m.exceed("too much work: operators and built-ins may visit %d elements", m.limits.Work)
	}
}
