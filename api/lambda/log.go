package lambda

import (
	"fmt"
	"strings"
	"time"

	"eucad/api/lambda/worker"
)

// maxTail is how many bytes of its log a caller can get.
const maxTail = 4 << 10

// A callLog is the log of one call.
type callLog struct {
	call
	server *server
	stream string
	began  time.Time
	tail   []byte
}

func (s *server) beginLog(c call, stream string) *callLog {
	l := &callLog{call: c, server: s, stream: stream, began: s.DB.Clock().Now()}
	l.add("START RequestId: " + c.requestID + " Version: " + c.Qualifier() + "\n")
	return l
}

func (l *callLog) add(text string) {
	if text = strings.ToValidUTF8(text, "\uFFFD"); !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	l.tail = append(l.tail, text[max(0, len(text)-maxTail):]...)
	l.tail = l.tail[max(0, len(l.tail)-maxTail):]
	l.server.logs.add(&l.Version, l.stream, text)
}

// end writes AWS's last lines, and returns the duration that is billed. A guest can report any times, so it first
// limits them to those that are possible.
func (l *callLog) end(r *worker.Result) (billed time.Duration) {
	elapsed := l.server.DB.Clock().Now().Sub(l.began)
	r.Init = min(max(r.Init, 0), elapsed)
	r.Duration = min(max(r.Duration, 0), elapsed-r.Init)
	billed = (r.Duration + r.Init).Truncate(time.Millisecond) + time.Millisecond
	report := fmt.Sprintf("REPORT RequestId: %s\tDuration: %.2f ms\tBilled Duration: %d ms\tMemory Size: %d MB\t"+
		"Max Memory Used: %d MB\t", l.requestID, milliseconds(r.Duration), billed.Milliseconds(), l.MemoryMiB, r.MaxMemoryMiB)
	if r.Init > 0 {
		report += fmt.Sprintf("Init Duration: %.2f ms\t", milliseconds(r.Init))
	}
	if r.TimedOut {
		report += "Status: timeout"
	}
	l.add("END RequestId: " + l.requestID)
	l.add(report)
	return billed
}
