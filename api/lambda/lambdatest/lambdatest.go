// Package lambdatest runs handlers that are written in Go in a simulated cloud, also in virtual time. Everything but
// the guest's own software is the production's.
package lambdatest

import (
	"context"
	"encoding/json"
	"io"
	"sync"
	"time"

	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/serviceguest"
)

// A Call is what a Handler gets.
type Call struct {
	worker.Call
	Function worker.Function
	Code     []byte // the ZIP file
	Guest    string // its instance
	Print    func(line string)
}

// A Handler returns a function's payload, or its failure.
type Handler func(Call) ([]byte, error)

// Handlers are those of a cloud's functions, by name. The zero value has none.
type Handlers struct {
	mu     sync.Mutex
	byName map[string]Handler
}

// Set gives a function its handler.
func (h *Handlers) Set(function string, handler Handler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byName == nil {
		h.byName = map[string]Handler{}
	}
	h.byName[function] = handler
}

// Connect is for frontend.Development.Functions.
func (h *Handlers) Connect(g *serviceguest.Guest) (pool.Worker, func()) {
	return &guest{handlers: h, Guest: g}, func() {}
}

type guest struct {
	*serviceguest.Guest
	handlers *Handlers
	function worker.Function
	code     []byte
}

func (g *guest) Load(_ context.Context, f worker.Function, code io.Reader, _ ...io.Reader) (err error) {
	g.function = f
	g.code, err = io.ReadAll(code)
	return err
}

// Invoke fails if the guest or ctx has ended when the handler returns.
func (g *guest) Invoke(ctx context.Context, c worker.Call, log func(string)) (worker.Result, error) {
	g.handlers.mu.Lock()
	handler := g.handlers.byName[g.function.Name]
	g.handlers.mu.Unlock()
	if handler == nil {
		return failure("Runtime.HandlerNotFound", "the test has no handler for "+g.function.Name), nil
	}
	start := time.Now()
	payload, err := handler(Call{Call: c, Function: g.function, Code: g.code, Guest: g.ID,
		Print: log})
	r := worker.Result{Payload: payload}
	if err != nil {
		r = failure("Error", err.Error())
	}
	r.Duration = time.Since(start)
	if err := g.Err(); err != nil {
		return r, err
	}
	return r, ctx.Err()
}

func failure(kind, message string) worker.Result {
	payload, _ := json.Marshal(map[string]string{"errorType": kind, "errorMessage": message}) // strings cannot fail
	return worker.Result{Payload: payload, Failed: true}
}
