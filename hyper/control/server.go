package control

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"sync"
)

const maxStreams = 2000 // above the calls that the largest guest runs at once

// A Supervisor is the guest's side of a Client. ServeHTTP gets the requests of RoundTrip.
type Supervisor interface {
	Ready(context.Context) error
	Configure(Identity) error
	http.Handler
}

// Serve answers one connection after another, until port fails. While no host is connected, port must block.
func Serve(port io.ReadWriter, s Supervisor) error {
	handle := func(w http.ResponseWriter, r *http.Request) {
		var err error
		switch r.URL.Path {
		case readyPath:
			err = s.Ready(r.Context())
		case configurePath:
			var id Identity
			if err = json.NewDecoder(r.Body).Decode(&id); err == nil {
				err = s.Configure(id)
			}
		default:
			s.ServeHTTP(w, r)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
	server := &http.Server{Handler: http.HandlerFunc(handle), Protocols: protocols(),
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxStreams}}
	return server.Serve(&listener{in: bufio.NewReaderSize(port, 32<<10), out: port})
}

// A listener turns each hello into a session. The session reads the port itself, which saves a goroutine switch.
type listener struct {
	current *session

	reading sync.Mutex
	in      *bufio.Reader
	nonce   string // of the last hello

	writing sync.Mutex
	out     io.Writer
}

func (l *listener) Accept() (net.Conn, error) {
	previous := ""
	if l.current != nil {
		<-l.current.closed
		previous = l.current.nonce
	}
	l.reading.Lock()
	defer l.reading.Unlock()
	for stale := make([]byte, 4<<10); l.nonce == previous; {
		if _, err := l.read(stale); err != nil {
			return nil, err
		}
	}
	l.current = &session{listener: l, nonce: l.nonce, closed: make(chan struct{})}
	_, err := l.current.Write([]byte(l.nonce))
	return stream{l.current}, err
}

func (l *listener) read(p []byte) (int, error) {
	n, nonce, err := decode(l.in, p)
	if nonce != "" {
		l.nonce = nonce
	}
	return n, err
}

func (*listener) Addr() net.Addr { return address }
func (*listener) Close() error   { return nil }

type session struct {
	listener *listener
	nonce    string
	closing  sync.Once
	closed   chan struct{}
}

func (s *session) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

func (s *session) Read(p []byte) (n int, err error) {
	s.listener.reading.Lock()
	defer s.listener.reading.Unlock()
	for n == 0 && len(p) > 0 && err == nil { // a repeated hello has no data
		if s.listener.nonce != s.nonce || s.isClosed() {
			s.Close()
			return 0, io.EOF
		}
		n, err = s.listener.read(p)
	}
	return n, err
}

func (s *session) Write(p []byte) (int, error) {
	s.listener.writing.Lock()
	defer s.listener.writing.Unlock()
	if s.isClosed() {
		return 0, net.ErrClosed
	}
	return s.listener.out.Write(p)
}

func (s *session) Close() error {
	s.closing.Do(func() { close(s.closed) })
	return nil
}
