package monitor

import (
	"strings"
	"time"

	"eucad/store/module/logs"
)

const (
	maxLines   = logs.MaxEvents // of a portion, so that it fits one request
	maxMessage = 256 << 10      // bytes; a longer entry becomes several events

	// maxAge is the age that older entries get, because CloudWatch Logs drops what is beyond a group's retention.
	maxAge = 23 * time.Hour
)

// events splits a part of a log into its entries. A line without a time continues the one before it.
func events(data []byte, stream string, now time.Time) (all []logs.Event) {
	text, last := strings.ToValidUTF8(string(data), "?"), now.Add(-maxAge)
	add := func(entry string) {
		at, ok := timeOf(entry)
		switch {
		case !ok && all == nil, at.After(now):
			last = now
		case at.After(last): // the times of a request must not fall
			last = at
		}
		for entry = strings.TrimRight(entry, "\n"); entry != ""; {
			message := strings.ToValidUTF8(entry[:min(len(entry), maxMessage)], "") // the next has a character that is cut
			entry = entry[len(message):]
			all = append(all, logs.Event{Position: logs.Position{Time: last.UnixMilli()}, Stream: stream, Message: message})
		}
	}
	start, end, entries := 0, 0, 1
	for line := range strings.Lines(text) {
		if _, begins := timeOf(line); begins && end > 0 && entries < maxLines {
			add(text[start:end])
			start, entries = end, entries+1
		}
		end += len(line)
	}
	add(text[start:])
	return all
}

// timeOf returns the time at the beginning of an entry of PostgreSQL or MySQL.
func timeOf(line string) (time.Time, bool) {
	line = strings.TrimPrefix(line, "# Time: ") // of the slow query log
	if len(line) < len(time.DateTime) || line[4] != '-' {
		return time.Time{}, false
	}
	if line[len(time.DateOnly)] == ' ' {
		t, err := time.Parse(time.DateTime, line[:len(time.DateTime)])
		return t, err == nil
	}
	if end := strings.IndexAny(line, " \t\n"); end > 0 {
		line = line[:end]
	}
	t, err := time.Parse(time.RFC3339, line)
	return t, err == nil
}
