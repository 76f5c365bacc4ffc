package postgres

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"eucad/api/rds/engine"
)

// maxTail limits how much of the text log is read at once.
const maxTail = 64 << 10

// serverMessage matches a line with logPrefix from a process that serves no client.
var serverMessage = regexp.MustCompile(`(?m)^(?:\S+ \S+ (?:UTC|GMT)(?:::@:\[\d+\]:| \[\d+\] ))([A-Z]+:  .*)$`)

func (e *Engine) textLog() string {
	return filepath.Join(e.host.Dir, engine.LogsDir, "error", "postgresql.log")
}

func (e *Engine) openTextLog() (*os.File, error) {
	dir := filepath.Dir(e.textLog())
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, e.host.UID, e.host.GID)); err != nil {
		return nil, err
	}
	return os.OpenFile(e.textLog(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// A tail follows the text log.
type tail struct {
	name   string
	offset int64
}

func (e *Engine) followTextLog() tail {
	info, err := os.Stat(e.textLog())
	if err != nil {
		return tail{name: e.textLog()}
	}
	return tail{e.textLog(), info.Size()}
}

// read returns the newest of what has been added since the last call. The log only explains failures, so one that
// cannot be read counts as empty.
func (t *tail) read() string {
	info, err := os.Stat(t.name)
	if err != nil || info.Size() == t.offset {
		return ""
	}
	if info.Size() < t.offset { // the supervisor has truncated it
		t.offset = 0
	}
	f, err := os.Open(t.name)
	if err != nil {
		return ""
	}
	defer f.Close()
	text := make([]byte, min(info.Size()-t.offset, maxTail))
	n, _ := f.ReadAt(text, info.Size()-int64(len(text)))
	t.offset = info.Size()
	return string(text[:n])
}

// lastMessages returns the end of a text log on one line.
func lastMessages(text string) string {
	lines := strings.Split(strings.TrimSpace(serverMessage.ReplaceAllString(text, "$1")), "\n")
	return strings.Join(lines[max(len(lines)-6, 0):], "; ")
}
