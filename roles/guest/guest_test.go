package guest

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"eucad/hyper/attach"
)

// streamOf returns a stream that reads these frames.
func streamOf(frames io.Reader) *stream {
	unused, _ := net.Pipe()
	return &stream{conn: struct {
		io.Reader
		io.WriteCloser
	}{frames, unused}, cancel: func(error) {}}
}

// Any bytes pass unchanged, however they are split. As frames from a broken node they cause no panic.
func FuzzFrames(f *testing.F) {
	f.Add("\x00\x00")
	f.Add("\x00\x05ab")
	f.Add(strings.Repeat("\x00long", maxFrame/2))
	f.Fuzz(func(t *testing.T, text string) {
		io.ReadAll(streamOf(strings.NewReader(text)))

		var frames bytes.Buffer
		writeFrames(&frames, strings.NewReader(text))
		frames.Write(make([]byte, headerSize))
		got, err := io.ReadAll(streamOf(iotest.HalfReader(&frames)))
		if string(got) != text || !errors.Is(err, attach.ErrReplaced) {
			t.Errorf("read %q, %v; want %q and ErrReplaced", got, err, text)
		}
	})
}
