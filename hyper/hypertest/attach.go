package hypertest

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/hyper/attach"
)

func testSerial(t *testing.T, r *Rig) {
	m := r.machine(t)
	if _, err := r.Driver.Attach(t.Context(), m.ID, attach.Serial); !errors.Is(err, attach.ErrNotRunning) {
		t.Errorf("Attach to an unknown machine = %v", err)
	}
	apply(t, r.Driver, m)
	r.Booted(t, r.Driver, m.ID, 1)
	if _, err := r.Driver.Attach(t.Context(), m.ID, "parallel"); !attach.Permanent(err) {
		t.Errorf("Attach to an unknown port = %v", err)
	}
	first := Attach(t, r.Driver, m.ID, attach.Serial)
	Type(t, first, "echo one   two\r", "one two\r\n")
	second := Attach(t, r.Driver, m.ID, attach.Serial)
	if _, err := io.ReadAll(first); !errors.Is(err, attach.ErrReplaced) {
		t.Errorf("the older stream ended with %v, want ErrReplaced", err)
	}
	first.Close() // which must not disturb the newer one
	Type(t, second, "echo three   four\r", "three four\r\n")
	for _, text := range []string{"echo one   two", "one two", "three four"} {
		AwaitConsole(t, r.Driver, m.ID, text, 1)
	}

	r.Driver = r.Reopen(t)
	wantEnd(t, second)
	apply(t, r.Driver, m)
	third := Attach(t, r.Driver, m.ID, attach.Serial)
	Type(t, third, "echo five   six\r", "five six\r\n")
	m.Power = hyper.Cut
	apply(t, r.Driver, m)
	wantEnd(t, third)
	if _, err := r.Driver.Attach(t.Context(), m.ID, attach.Serial); !errors.Is(err, attach.ErrNotRunning) {
		t.Errorf("Attach to a stopped machine = %v", err)
	}
}

func testScreen(t *testing.T, r *Rig) {
	m := r.machine(t)
	apply(t, r.Driver, m)
	if r.Blind {
		if _, err := r.Driver.Attach(t.Context(), m.ID, attach.Screen); !attach.Permanent(err) {
			t.Errorf("Attach = %v, want a refusal", err)
		}
		return
	}
	viewers := []io.ReadWriter{Attach(t, r.Driver, m.ID, attach.Screen), Attach(t, r.Driver, m.ID, attach.Screen)}
	for _, v := range viewers {
		ReadScreen(t, v)
	}
	if err := r.Driver.Remove(t.Context(), m.ID); err != nil {
		t.Fatal(err)
	}
	for _, v := range viewers {
		wantEnd(t, v)
	}
}

// An Attacher is a driver, or whatever leads to one.
type Attacher interface {
	Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error)
}

// Attach returns a stream that is closed when the test ends. The test fails if the stream is still open after
// the suite's time limit.
func Attach(t testing.TB, d Attacher, id, port string) io.ReadWriteCloser {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(func() {
		if cancel(); errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("the %s stream of %s timed out", port, id)
		}
	})
	s, err := d.Attach(ctx, id, port)
	if err != nil {
		t.Fatalf("Attach(%s): %v", port, err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// Type writes keys to a serial stream, and reads until the output contains want.
func Type(t testing.TB, s io.ReadWriter, keys, want string) {
	t.Helper()
	_, err := io.WriteString(s, keys)
	got, b := "", make([]byte, 4096)
	for err == nil && !strings.Contains(got, want) {
		var n int
		n, err = s.Read(b)
		got += string(b[:n])
	}
	if err != nil {
		t.Fatalf("typed %q and read %q, want %q: %v", keys, got, want, err)
	}
}

// ReadScreen does the RFB handshake on a new screen stream, and reads the first rectangle of an update.
func ReadScreen(t testing.TB, s io.ReadWriter) {
	t.Helper()
	exchange := func(send string, size int) []byte {
		t.Helper()
		answer := make([]byte, size)
		_, err := io.WriteString(s, send)
		if err == nil {
			_, err = io.ReadFull(s, answer)
		}
		if err != nil {
			t.Fatalf("RFB after %q: %v", send, err)
		}
		return answer
	}
	const version = "RFB 003.008\n"
	for _, step := range [][2]string{{"", version}, {version, "\x01\x01"}, {"\x01", "\x00\x00\x00\x00"}} {
		if got := exchange(step[0], len(step[1])); string(got) != step[1] {
			t.Fatalf("RFB answers %q with %q, want %q", step[0], got, step[1])
		}
	}
	const shared = "\x01"
	server := exchange(shared, 24)
	exchange("", int(binary.BigEndian.Uint32(server[20:]))) // its name
	update := exchange("\x03\x00\x00\x00\x00\x00"+string(server[:4]), 16)
	width, height := int(binary.BigEndian.Uint16(update[8:])), int(binary.BigEndian.Uint16(update[10:]))
	if update[0] != 0 || width*height == 0 || binary.BigEndian.Uint32(update[12:]) != 0 {
		t.Fatalf("RFB sends % x, want an update with a raw rectangle", update)
	}
	exchange("", width*height*int(server[4]/8))
}

// wantEnd waits for a stream to end with io.EOF.
func wantEnd(t *testing.T, s io.Reader) {
	t.Helper()
	if _, err := io.Copy(io.Discard, s); err != nil {
		t.Errorf("the stream ended with %v, want EOF", err)
	}
}
