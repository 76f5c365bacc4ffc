package control

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

type fakeSupervisor struct {
	configured chan Identity
	http.HandlerFunc
}

func (fakeSupervisor) Ready(context.Context) error {
	return errors.New(strings.Repeat("no disk. ", 1000))
}

func (s fakeSupervisor) Configure(id Identity) error {
	s.configured <- id
	return nil
}

// A cable is a serial port: the guest notices neither a connection nor its end. It buffers what the guest writes.
type cable struct {
	toGuest *io.PipeWriter
	toHost  chan []byte
}

func (c cable) Write(p []byte) (int, error) {
	c.toHost <- bytes.Clone(p)
	return len(p), nil
}

// plug returns a new connection to the cable.
func (c cable) plug() io.ReadWriteCloser {
	near, far := net.Pipe()
	unplugged := make(chan struct{})
	p := &plug{Conn: near}
	p.copying.Go(func() {
		io.Copy(c.toGuest, far)
		close(unplugged)
	})
	p.copying.Go(func() {
		for {
			select {
			case data := <-c.toHost:
				far.Write(data)
			case <-unplugged:
				return
			}
		}
	})
	return p
}

type plug struct {
	net.Conn
	copying sync.WaitGroup
}

func (p *plug) Close() error {
	defer p.copying.Wait()
	return p.Conn.Close()
}

func serve(t *testing.T, s Supervisor) cable {
	r, w := io.Pipe()
	c := cable{w, make(chan []byte, 1000)}
	go Serve(struct {
		io.Reader
		io.Writer
	}{r, c}, s)
	t.Cleanup(func() { w.Close() })
	return c
}

func dial(t *testing.T, conn io.ReadWriteCloser) *Client {
	t.Helper()
	c, err := Dial(t.Context(), conn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestCalls(t *testing.T) {
	t.Parallel()
	s := fakeSupervisor{make(chan Identity, 1), func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Large", strings.Repeat("x", 2*maxHeader))
	}}
	c := dial(t, serve(t, s).plug())
	if err := c.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "no disk") || len(err.Error()) > 3000 {
		t.Errorf("Ready = %v, want the start of the guest's error", err)
	}
	want := Identity{[]byte{1, 2}, time.Unix(1e9, 0), "host", "02:00:00:00:00:01", "PEM", nil}
	if err := c.Configure(t.Context(), want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(<-s.configured, want); diff != "" {
		t.Error(diff)
	}
	if _, err := Post(t.Context(), c, "/", nil); err == nil {
		t.Error("an oversized header was accepted")
	}
}

func TestReconnect(t *testing.T) {
	t.Parallel()
	canceled := make(chan bool, 1)
	cable := serve(t, fakeSupervisor{HandlerFunc: func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
		if r.URL.Path == "/wait" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			canceled <- true
		}
	}})
	for _, leftover := range []string{"", "\x00\x00\x10\x00", "\xf5", "\xf5HALF"} {
		old := dial(t, cable.plug())
		if _, err := Post(t.Context(), old, "/wait", nil); err != nil {
			t.Fatal(err)
		}
		old.Close()
		<-old.Done()
		io.WriteString(cable.toGuest, leftover)
		io.WriteString(cable, "the rest of an answer")

		c := dial(t, cable.plug())
		<-canceled
		const want = "a payload with a hello: \xf5NONCE\n\xf5\xf5\n"
		answer, err := Post(t.Context(), c, "/echo", strings.NewReader(want))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(answer); string(got) != want {
			t.Errorf("after %q: echo = %q, %v", leftover, got, err)
		}
		c.Close()
	}
}

func TestSilentGuest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go io.Copy(io.Discard, far)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := Dial(ctx, near); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Dial = %v, want the context's error", err)
		}

		near, far = net.Pipe()
		go func() { // loses the first hello, answers the second, and hangs
			r := bufio.NewReader(far)
			r.ReadString('\n')
			_, nonce, _ := decode(r, make([]byte, 1))
			io.WriteString(far, nonce)
			io.Copy(io.Discard, r)
		}()
		<-dial(t, near).Done()
	})
}

func FuzzEscaping(f *testing.F) {
	f.Add([]byte("\xf5cut"), []byte("a\xf5\n\xf5NONCE\n\xf5"))
	f.Fuzz(func(t *testing.T, stale, want []byte) {
		r := bufio.NewReader(iotest.HalfReader(strings.NewReader(string(stale) + "\xf5HELLO\n" + string(escaped(want)))))
		var got []byte
		last, p := "", make([]byte, 7)
		for {
			n, nonce, err := decode(r, p)
			if err != nil {
				break
			}
			got = append(got, p[:n]...)
			if nonce != "" {
				last, got = nonce, nil
			}
		}
		if last != "HELLO" || !bytes.Equal(got, want) {
			t.Errorf("after the hello %q: data = %q, want %q", last, got, want)
		}
	})
}
