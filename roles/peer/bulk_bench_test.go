package peer

import (
	"crypto/aes"
	"crypto/cipher"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"eucad/net/sockbuf"
)

// BenchmarkUpgraded reports the CPU time per KiB, of both ends together, for the steps that a volume's requests of
// 1 MiB take on their way to another host, and for the whole path. The ratios are relative to the cipher and TCP:
// x-floor adds only the Unix socket to QEMU, and x-tls is a read from an older peer.
func BenchmarkUpgraded(b *testing.B) {
	const repeats = 8 // in one turn
	piece, into := make([]byte, 1<<20), make([]byte, 1<<20)
	send := func(from, to net.Conn) func() error {
		return func() error {
			go from.Write(piece)
			_, err := io.ReadFull(to, into)
			return err
		}
	}
	path := func(connect connector) (guest, server net.Conn) {
		client, server := upgraded(b, connect)
		guest, node := socketPair(b, "unix", b.TempDir()+"/socket")
		sockbuf.Grow(node, 2<<20) // as a node does
		go Splice(b.Context(), node, client)
		return guest, server
	}
	block, _ := aes.NewCipher(make([]byte, 16))
	gcm, _ := cipher.NewGCM(block)
	nonce, sealed := make([]byte, gcm.NonceSize()), make([]byte, 0, maxRecord)
	guest, server := path((*Client).ConnectBulk)
	tlsGuest, tlsServer := path((*Client).Connect)
	steps := map[string]func() error{
		"cipher": func() (err error) {
			for at := 0; at < len(piece) && err == nil; at += maxPlaintext {
				_, err = gcm.Open(into[at:at], nonce, gcm.Seal(sealed, nonce, piece[at:at+maxPlaintext], nil), nil)
			}
			return err
		},
		"tcp":  send(socketPair(b, "tcp", "127.0.0.1:0")),
		"unix": send(socketPair(b, "unix", b.TempDir()+"/socket")),
		"read": send(server, guest), "write": send(guest, server), "tls": send(tlsServer, tlsGuest),
	}
	used := map[string]float64{}
	for b.Loop() {
		for name, step := range steps {
			start := cpuTime()
			for range repeats {
				if err := step(); err != nil {
					b.Fatal(err)
				}
			}
			used[name] += float64(cpuTime() - start)
		}
	}
	b.ReportMetric(0, "ns/op")
	for name, ns := range used {
		b.ReportMetric(ns/float64(b.N*repeats*len(piece)>>10), name+"-ns/KiB")
	}
	base := used["cipher"] + used["tcp"]
	b.ReportMetric((base+used["unix"])/base, "x-floor")
	for _, name := range []string{"read", "write", "tls"} {
		b.ReportMetric(used[name]/base, "x-"+name)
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
