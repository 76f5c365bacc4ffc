package place

import (
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// Limits on the lines that a Script prints.
const (
	maxPrints       = 100  // in a minute
	maxReplayPrints = 1000 // in one run
)

// PrintMessage is the log message of a line that a Script prints.
const PrintMessage = "policy output"

// printed is where the output of a Script's print goes. It has its own lock, because a file can print while it loads.
type printed struct {
	to func(line int, text string) // nil for the log

	mu    sync.Mutex
	count int
	since time.Time
}

// print is a metered.Printer.
func (s *Script) print(line int, text func() string) {
	p := &s.printed
	p.mu.Lock()
	defer p.mu.Unlock()
	limit, period := maxPrints, "minute"
	if s.deterministic {
		limit, period = maxReplayPrints, "run"
	} else if now := s.now(); now.Sub(p.since) >= time.Minute {
		p.count, p.since = 0, now
	}
	var out string
	switch p.count++; {
	case p.count <= limit:
		out = text()
	case p.count == limit+1:
		out = fmt.Sprintf("further output is dropped: the limit is %d lines in a %s", limit, period)
	default:
		return
	}
	if p.to != nil {
		p.to(line, out)
		return
	}
	slog.Info(PrintMessage, "policy", s.file, "line", line, "text", out)
}
