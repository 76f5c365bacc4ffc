package peer

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"testing"
)

type connector = func(c *Client, ctx context.Context, path, protocol string) (net.Conn, error)

// upgraded returns both ends of an upgraded connection over loopback. Its server accepts records, which only
// ConnectBulk offers.
func upgraded(t testing.TB, connect connector) (client, server net.Conn) {
	accepted := make(chan net.Conn, 1)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := UpgradeBulk(w, r, "test")
		if err != nil {
			t.Error(err)
		}
		accepted <- c
		<-t.Context().Done()
	})
	s := newRelayed(t, handler, loopback(t))
	l, addr := loopback(t)("")
	s.serveOn(l, ServerOptions{Credentials: s.fe, Handler: handler})
	c := NewClient(ClientOptions{Address: addr, Peer: fe1, Credentials: s.host(node1), Version: testVersion})
	t.Cleanup(c.Close)
	client, err := connect(c, t.Context(), "/", "test")
	if err != nil {
		t.Fatal(err)
	}
	server = <-accepted
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

// Each piece must arrive whole before the next is sent, so that bytes held back in a batch would hang the test.
func TestBatchesKeepEveryByte(t *testing.T) {
	t.Run("TLS", func(t *testing.T) { testEveryByte(t, (*Client).Connect) })
	t.Run("records", func(t *testing.T) { testEveryByte(t, (*Client).ConnectBulk) })
}

func testEveryByte(t *testing.T, connect connector) {
	client, server := upgraded(t, connect)
	go io.CopyBuffer(struct{ io.Writer }{server}, struct{ io.Reader }{server}, make([]byte, batchSize))
	source := rand.NewChaCha8([32]byte{})
	for random, n := rand.New(source), 0; n < 200; n++ {
		sent := make([]byte, 1+random.IntN(1<<(10+n%12)))
		source.Read(sent)
		go client.Write(sent)
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(got, sent) {
			t.Fatalf("piece %d of %d bytes differs: %v", n, len(sent), err)
		}
	}
	server.Close()
	if n, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after the peer has closed: %d, %v", n, err)
	}
}
