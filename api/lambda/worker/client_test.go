package worker

import (
	"bytes"
	"testing"
	"time"
	"unicode/utf8"
)

func logged(text string) []byte {
	return append(startFrame(nil, logFrame, len(text)), text...)
}

func TestBadAnswers(t *testing.T) {
	t.Parallel()
	good := appendMessage(nil, Result{}, []byte("null"))
	for name, in := range map[string][]byte{
		"empty":         nil,
		"cut":           good[:len(good)-1],
		"no header":     startFrame(nil, payloadFrame, 0),
		"unknown frame": append(startFrame(nil, 'X', 0), good...),
		"large payload": appendMessage(nil, Result{}, make([]byte, maxPayload+1)),
		"empty event":   append(logged(""), good...),
		"flood":         append(bytes.Repeat(logged(string(make([]byte, maxEvent))), maxLog/maxEvent+1), good...),
	} {
		if _, err := readAnswer(bytes.NewReader(in), time.Now(), func(string) {}); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(appendMessage(logged("line\n"), Result{Duration: time.Millisecond, MaxMemoryMiB: 40}, []byte("null")))
	f.Add(appendMessage(logged("\xff"), Result{TimedOut: true, Duration: time.Hour, Init: -1, MaxMemoryMiB: -1}, nil))
	f.Fuzz(func(t *testing.T, in []byte) {
		start := time.Now()
		r, _ := readAnswer(bytes.NewReader(in), start, func(text string) {
			if text == "" || !utf8.ValidString(text) {
				t.Errorf("impossible event %q", text)
			}
		})
		if min(r.Duration, r.Init) < 0 || max(r.Duration, r.Init) > time.Since(start) || r.MaxMemoryMiB < 0 ||
			r.TimedOut && !r.Failed {
			t.Errorf("impossible result %+v", r)
		}
	})
}
