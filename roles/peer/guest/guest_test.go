package guest

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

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

// An idle stream stays open. One whose guest stops reading ends, and its pending input is dropped.
func TestBridgeEndsWhenInputIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, c := net.Pipe()
		guest, port := net.Pipe()
		go bridge(c, port, copyInput)
		for range 2 {
			io.WriteString(client, "a")
			if _, err := guest.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * writeTime)
		}
		io.WriteString(client, "reboot\r")
		client.Close()
		time.Sleep(2 * writeTime)
		if late, _ := io.ReadAll(guest); len(late) > 0 {
			t.Errorf("the guest read %q after the client had left", late)
		}
	})
}
