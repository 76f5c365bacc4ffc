package support

import (
	"bytes"
	"io"
	"sync"
)

// recentLog is small, because every eucad keeps it in memory.
var recentLog = tail{limit: 64 << 10}

// LogWriter returns a writer to w that also keeps the end of this process's log, for hosts without a journal.
func LogWriter(w io.Writer) io.Writer { return io.MultiWriter(&recentLog, w) }

// A tail keeps the end of what is written to it. It is safe for concurrent use.
type tail struct {
	limit int

	mu        sync.Mutex
	data      []byte
	truncated bool
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.data = append(t.data, b...); len(t.data) > t.limit {
		t.data, t.truncated = t.data[len(t.data)-t.limit:], true
	}
	return len(b), nil
}

// lines returns a copy without a cut first line, in which a Scrubber could not recognize the rest of a secret.
func (t *tail) lines() (data []byte, truncated bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if data = t.data; t.truncated {
		_, data, _ = bytes.Cut(data, []byte("\n"))
	}
	return bytes.Clone(data), t.truncated
}
