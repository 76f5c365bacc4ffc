package lambda

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"eucad/api/lambda/worker"
)

// maxTail is how many bytes of its log a caller can get.
const maxTail = 4 << 10

// recordTime is the layout of the times in AWS's JSON records.
const recordTime = "2006-01-02T15:04:05.000Z"

// A callLog is the log of one call.
type callLog struct {
	call
	server *server
	stream string
	tail   []byte // has the lines of all levels
}

func (s *server) beginLog(c call, stream string) *callLog {
	l := &callLog{call: c, server: s, stream: stream}
	if l.JSONLogs != nil {
		l.addRecord("INFO", "platform.start", map[string]any{"version": c.Qualifier()})
	} else {
		l.add("START RequestId: " + c.requestID + " Version: " + c.Qualifier())
	}
	return l
}

func (l *callLog) add(text string) {
	l.write(text, l.JSONLogs == nil || reaches(levelOf(text), l.JSONLogs.Application))
}

// addRecord adds one of the system's own lines in JSON.
func (l *callLog) addRecord(level, kind string, record map[string]any) {
	record["requestId"] = l.requestID
	text, _ := json.Marshal(map[string]any{"time": l.server.DB.Now().UTC().Format(recordTime), "type": kind,
		"record": record}) // strings and finite numbers cannot fail
	l.write(string(text), reaches(level, l.JSONLogs.System))
}

func (l *callLog) write(text string, stored bool) {
	if !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	l.tail = append(l.tail, text[max(0, len(text)-maxTail):]...)
	l.tail = l.tail[max(0, len(l.tail)-maxTail):]
	if stored {
		l.server.logs.add(&l.Version, l.stream, text)
	}
}

// end writes AWS's last lines, and returns the duration that is billed.
func (l *callLog) end(r *worker.Result) (billed time.Duration) {
	if r.Crash != "" {
		l.write(fmt.Sprintf("RequestId: %s Error: %.1000s", l.requestID, r.Crash), true)
	}
	billed = (r.Duration + r.Init).Truncate(time.Millisecond) + time.Millisecond
	if l.JSONLogs != nil {
		l.reportInJSON(r, billed)
	} else {
		l.report(r, billed)
	}
	return billed
}

func (l *callLog) report(r *worker.Result, billed time.Duration) {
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
}

func (l *callLog) reportInJSON(r *worker.Result, billed time.Duration) {
	metrics := map[string]any{"durationMs": milliseconds(r.Duration), "billedDurationMs": billed.Milliseconds(),
		"memorySizeMB": l.MemoryMiB, "maxMemoryUsedMB": r.MaxMemoryMiB}
	if r.Init > 0 {
		metrics["initDurationMs"] = milliseconds(r.Init)
	}
	level, status := "INFO", "success"
	if r.TimedOut {
		level, status = "WARN", "timeout"
	}
	l.addRecord(level, "platform.report", map[string]any{"metrics": metrics, "status": status})
}
