package control

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"time"
)

// A serial port does not separate connections: either side may read the rest of an earlier one, and the guest may miss
// a disconnect. So the host starts a connection with a hello, which is escape, a nonce and a newline. The guest drops
// its previous connection and echoes the nonce, and the host discards all that precedes the echo.
//
// In the host's data, escape is followed by a newline. Thus no payload can pass for a hello.
const (
	escape   = 0xf5 // never occurs in UTF-8
	maxNonce = 64

	helloEvery = time.Second // a port that is not open yet may drop data
	maxStale   = 16 << 20    // more than the buffers between guest and host hold
)

func escaped(p []byte) []byte {
	if bytes.IndexByte(p, escape) < 0 {
		return p
	}
	return bytes.ReplaceAll(p, []byte{escape}, []byte{escape, '\n'})
}

// greet performs the host's side of the handshake. It closes conn if that fails.
func greet(ctx context.Context, conn io.WriteCloser, r *bufio.Reader) error {
	nonce := rand.Text()
	echoed := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	go func() { echoed <- skipPast(r, nonce) }()
	again := time.NewTicker(helloEvery)
	defer again.Stop()
	for {
		if _, err := conn.Write(append([]byte{escape}, nonce+"\n"...)); err != nil {
			conn.Close() // ends skipPast
		}
		select {
		case <-again.C:
		case err := <-echoed:
			if !stop() {
				return context.Cause(ctx)
			}
			if err != nil {
				conn.Close()
			}
			return err
		}
	}
}

func skipPast(r *bufio.Reader, nonce string) error {
	for range maxStale {
		head, err := r.Peek(len(nonce))
		if err != nil {
			return err
		}
		if string(head) == nonce {
			_, err := r.Discard(len(nonce))
			return err
		}
		r.Discard(1)
	}
	return errors.New("the guest sends data, but no answer to the handshake")
}

// decode reads either data into p, which must not be empty, or the nonce of a hello.
func decode(r *bufio.Reader, p []byte) (n int, nonce string, err error) {
	if _, err := r.Peek(1); err != nil {
		return 0, "", err
	}
	head, _ := r.Peek(min(r.Buffered(), len(p)))
	if data, _, _ := bytes.Cut(head, []byte{escape}); len(data) > 0 {
		n, err = r.Read(p[:len(data)])
		return n, "", err
	}
	var text []byte
	for {
		switch b, err := r.ReadByte(); {
		case err != nil:
			return 0, "", err
		case b == escape: // also after a sequence that a disconnect has cut short
			text = text[:0]
		case b == '\n' && len(text) == 0:
			p[0] = escape
			return 1, "", nil
		case b == '\n':
			return 0, string(text), nil
		case len(text) < maxNonce:
			text = append(text, b)
		}
	}
}
