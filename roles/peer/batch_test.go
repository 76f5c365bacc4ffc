package peer

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"
)

// upgraded returns both ends of an upgraded connection over loopback.
func upgraded(t testing.TB) (client, server net.Conn) {
	accepted := make(chan net.Conn, 1)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := Upgrade(w, r, "test")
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
	client, err := c.Connect(t.Context(), "/", "test")
	if err != nil {
		t.Fatal(err)
	}
	server = <-accepted
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

// Each piece must arrive whole before the next is sent, so that bytes held back in a batch would hang the test.
func TestBatchesKeepEveryByte(t *testing.T) {
	client, server := upgraded(t)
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

// BenchmarkUpgraded reports the CPU time per KiB, of both ends together, for the steps that a volume's requests
// of 1 MiB take on their way to another host.
func BenchmarkUpgraded(b *testing.B) {
	piece, into := make([]byte, 1<<20), make([]byte, 1<<20)
	measure := func(name string, step func() error) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(piece)))
			start := cpuTime()
			for b.Loop() {
				if err := step(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(cpuTime()-start)/float64(b.N)/1024, "cpu-ns/KiB")
		})
	}
	send := func(from, to net.Conn) func() error {
		return func() error {
			go from.Write(piece)
			_, err := io.ReadFull(to, into)
			return err
		}
	}
	block, _ := aes.NewCipher(make([]byte, 16))
	gcm, _ := cipher.NewGCM(block)
	nonce, sealed := make([]byte, gcm.NonceSize()), make([]byte, 0, recordSize+gcm.Overhead())
	measure("cipher", func() (err error) {
		for at := 0; at < len(piece) && err == nil; at += recordSize {
			_, err = gcm.Open(into[at:at], nonce, gcm.Seal(sealed, nonce, piece[at:at+recordSize], nil), nil)
		}
		return err
	})
	measure("tcp", send(socketPair(b, "tcp", "127.0.0.1:0")))
	measure("unix", send(socketPair(b, "unix", b.TempDir()+"/socket")))

	for _, name := range []string{"path", "path-unbatched"} {
		client, server := upgraded(b)
		if name == "path-unbatched" {
			client, server = client.(*batchStream).Conn, server.(*batchStream).Conn
		}
		guest, node := socketPair(b, "unix", b.TempDir()+"/socket")
		go Splice(b.Context(), node, client)
		measure(name+"-read", send(server, guest))
		measure(name+"-write", send(guest, server))
	}
}

func socketPair(b *testing.B, network, address string) (net.Conn, net.Conn) {
	l, err := net.Listen(network, address)
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	from, err := net.Dial(network, l.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	to, err := l.Accept()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { from.Close(); to.Close() })
	return from, to
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
