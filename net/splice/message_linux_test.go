package splice

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pair(t *testing.T) (a, b *net.UnixConn) {
	address := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "s")}
	l, err := net.ListenUnix("unix", address)
	must(t, err)
	defer l.Close()
	a, err = net.DialUnix("unix", nil, address)
	must(t, err)
	b, err = l.AcceptUnix()
	must(t, err)
	t.Cleanup(func() { a.Close(); b.Close() })
	return a, b
}

func randomFile(t *testing.T, size int) (*os.File, []byte) {
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(content)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	must(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.Write(content)
	must(t, err)
	return f, content
}

// received sends and releases m, and returns what arrives.
func received(t *testing.T, m *Message) []byte {
	from, to := pair(t)
	sent := make(chan error, 1)
	go func() { sent <- errors.Join(m.Send(from), from.Close()) }()
	got, err := io.ReadAll(to)
	must(t, errors.Join(err, <-sent))
	m.Release()
	return got
}

// Each part is larger than a pipe, and than a socket's buffer.
func TestMessageKeepsItsOrder(t *testing.T) {
	const n = pipeSize + 700
	f, content := randomFile(t, 2*n)
	from, to := pair(t)
	go from.Write(content[:n+4])
	var m Message
	must(t, errors.Join(m.AddBytes([]byte("head")), m.AddFile(f, 513, n), m.AddSocket(to, n), m.AddBytes([]byte("tail"))))
	if !bytes.Equal(received(t, &m), slices.Concat([]byte("head"), content[513:513+n], content[:n], []byte("tail"))) {
		t.Error("other bytes have arrived")
	}
	rest := make([]byte, 4)
	if _, err := io.ReadFull(to, rest); err != nil || !bytes.Equal(rest, content[n:n+4]) {
		t.Errorf("the socket's next bytes are %x, %v", rest, err)
	}
}

func TestFailedMessagesLeaveNothingBehind(t *testing.T) {
	f, _ := randomFile(t, maxPipes*pipeSize+1)
	from, to := pair(t)
	from.Write([]byte("short"))
	from.Close()
	for name, fail := range map[string]func(*Message) error{
		"too large":      func(m *Message) error { return m.AddFile(f, 0, maxPipes*pipeSize+1) },
		"end of file":    func(m *Message) error { return m.AddFile(f, maxPipes*pipeSize, 2) },
		"end of socket":  func(m *Message) error { return m.AddSocket(to, 6) },
		"receiver gone":  func(m *Message) error { return errors.Join(m.AddFile(f, 0, 9), m.Send(to)) },
		"sender is gone": func(m *Message) error { return errors.Join(m.AddFile(f, 0, 9), m.Send(from)) },
	} {
		var m Message
		if fail(&m) == nil {
			t.Errorf("%s: no error", name)
		}
		m.Release()
		for range len(idlePipes) + 1 {
			must(t, m.AddBytes([]byte("next")))
			if got := received(t, &m); string(got) != "next" {
				t.Fatalf("%s: the next message has %d bytes", name, len(got))
			}
		}
	}
}

type filter struct{ net.Conn }

func (f filter) Unfiltered() net.Conn { return f.Conn }

func TestSocketStopsAtEncryption(t *testing.T) {
	c, _ := pair(t)
	if Socket(filter{filter{c}}) != c {
		t.Error("the socket below two filters was not found")
	}
	if Socket(filter{tls.Client(c, &tls.Config{})}) != nil {
		t.Error("a message would bypass TLS")
	}
}
