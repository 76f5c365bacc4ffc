package peer

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/iotest"
	"time"
)

// A tape is a connection that records what is written, and plays in.
type tape struct {
	net.Conn
	in     io.Reader
	writes [][]byte
}

func (t *tape) Read(b []byte) (int, error) { return t.in.Read(b) }

func (t *tape) Write(b []byte) (int, error) {
	t.writes = append(t.writes, bytes.Clone(b))
	return len(b), nil
}

func onTape(t *tape, isClient bool) *recordConn {
	return newRecordConn(t, func(label string, context []byte, n int) ([]byte, error) {
		sum := sha256.Sum256(append([]byte(label), context...))
		return sum[:n], nil
	}, isClient)
}

func sealed(isClient bool, messages ...string) [][]byte {
	var t tape
	c := onTape(&t, isClient)
	for _, m := range messages {
		c.Write([]byte(m))
	}
	return t.writes
}

func TestTamperedRecordsEndTheStream(t *testing.T) {
	r := sealed(true, "one", "two", "three")
	flipped := bytes.Clone(r[1])
	flipped[lengthSize] ^= 1
	for name, tt := range map[string]struct {
		records [][]byte
		want    string
		err     error
	}{
		"untouched": {r, "onetwothree", nil},
		"changed":   {[][]byte{r[0], flipped, r[1], r[2]}, "one", errForged},
		"repeated":  {[][]byte{r[0], r[0], r[1]}, "one", errForged},
		"dropped":   {[][]byte{r[0], r[2]}, "one", errForged},
		"sent back": {sealed(false, "one"), "", errForged},
		"too long":  {[][]byte{r[0], {0xff, 0xff}}, "one", errForged},
		"cut":       {[][]byte{r[0], r[1][:5]}, "one", io.ErrUnexpectedEOF},
	} {
		c := onTape(&tape{in: bytes.NewReader(bytes.Join(tt.records, nil))}, false)
		if got, err := io.ReadAll(c); string(got) != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: read %q, %v; want %q, %v", name, got, err, tt.want, tt.err)
		}
		if n, err := c.Read(make([]byte, 9)); n > 0 || err == nil {
			t.Errorf("%s: a further read returned %d, %v", name, n, err)
		}
	}
}

func TestRecordKeysChange(t *testing.T) {
	var wire tape
	from, to := onTape(&wire, true), onTape(&wire, false)
	from.Write([]byte("a"))
	wire.in = bytes.NewReader(wire.writes[0])
	io.ReadAll(to)
	first := from.out.aead
	from.out.count, to.in.count, wire.writes = recordsPerKey-1, recordsPerKey-1, nil
	from.Write([]byte("b"))
	from.Write([]byte("c"))
	wire.in = bytes.NewReader(bytes.Join(wire.writes, nil))
	if got, err := io.ReadAll(to); string(got) != "bc" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
	last := wire.writes[1]
	if _, err := first.Open(nil, from.out.nonce[:], last[lengthSize:], last[:lengthSize]); err == nil {
		t.Error("the first key is still in use")
	}
}

// FuzzRecords puts arbitrary bytes into a stream, which arrives and is read in pieces of random sizes. The reader gets
// only what was sent, and all of it if nothing was put in.
func FuzzRecords(f *testing.F) {
	f.Add(uint64(1), []byte{}, uint32(0))
	f.Add(uint64(2), []byte{}, uint32(0))
	f.Add(uint64(3), []byte{0, 0}, uint32(0))
	f.Add(uint64(4), make([]byte, lengthSize+tagSize), uint32(70000))
	f.Fuzz(func(t *testing.T, seed uint64, forged []byte, at uint32) {
		source := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
		random := rand.New(source)
		sent := make([]byte, 3*batchSize)
		source.Read(sent)
		piece := func(limit int) int { return 1 + random.IntN(min(limit, 1<<random.IntN(21))) }
		var wire tape
		for c, left := onTape(&wire, true), sent; len(left) > 0; {
			n, _ := c.Write(left[:piece(len(left))])
			left = left[n:]
		}
		stream := bytes.Join(wire.writes, nil)
		var pieces []io.Reader
		for left := slices.Insert(stream, int(at)%len(stream), forged...); len(left) > 0; {
			n := piece(len(left))
			pieces, left = append(pieces, bytes.NewReader(left[:n])), left[n:]
		}
		c := onTape(&tape{in: iotest.DataErrReader(io.MultiReader(pieces...))}, false)
		if seed%2 == 0 {
			c.Conn = &tape{in: io.MultiReader(pieces...)} // also reads that fill the buffer
		}
		var got []byte
		var err error
		for b := make([]byte, 1<<20); err == nil; {
			var n int
			n, err = c.Read(b[:piece(len(b))])
			got = append(got, b[:n]...)
		}
		if !bytes.HasPrefix(sent, got) || len(forged) == 0 && (len(got) < len(sent) || err != io.EOF) {
			t.Errorf("read %d bytes of %d, or other ones: %v", len(got), len(sent), err)
		}
	})
}

func TestRecordsNeedBothPeersAndNoRelay(t *testing.T) {
	greet := func(upgrade func(http.ResponseWriter, *http.Request, string) (net.Conn, error)) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			c, err := upgrade(w, r, "test")
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			c.Write([]byte("hello"))
			io.Copy(c, c)
		}
	}
	mux := http.NewServeMux()
	mux.Handle("/bulk", greet(UpgradeBulk))
	mux.Handle("/older", greet(Upgrade))
	s := newRelayed(t, mux, loopback(t))
	l, addr := loopback(t)("")
	s.serveOn(l, ServerOptions{Credentials: s.fe, Handler: mux})
	direct := NewClient(ClientOptions{Address: addr, Peer: fe1, Credentials: s.host(node1), Version: testVersion})
	defer direct.Close()
	for name, tt := range map[string]struct {
		client  *Client
		connect connector
		path    string
		records bool
	}{
		"both":         {direct, (*Client).ConnectBulk, "/bulk", true},
		"older server": {direct, (*Client).ConnectBulk, "/older", false},
		"older client": {direct, (*Client).Connect, "/bulk", false},
		"relay":        {s.up, (*Client).ConnectBulk, "/bulk", false},
	} {
		c, err := tt.connect(tt.client, t.Context(), tt.path, "test")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := make([]byte, len("hello again"))
		c.SetDeadline(time.Now().Add(time.Minute))
		c.Write([]byte(" again"))
		_, err = io.ReadFull(c, got)
		if _, records := c.(*recordConn); records != tt.records || string(got) != "hello again" {
			t.Errorf("%s: records = %t, read %q, %v", name, records, got, err)
		}
		c.Close()
	}
}

// The same bytes look different in each session, so the keys come from TLS.
func TestRecordsHideTheirContent(t *testing.T) {
	secret := bytes.Repeat([]byte("secret"), 8)
	var seen [2][]byte
	for i := range seen {
		client, server := upgraded(t, (*Client).ConnectBulk)
		server.Write(secret)
		seen[i] = make([]byte, lengthSize+len(secret)+tagSize)
		if _, err := io.ReadFull(client.(*recordConn).Conn, seen[i]); err != nil {
			t.Fatal(err)
		}
	}
	if bytes.Contains(seen[0], []byte("secret")) || bytes.Equal(seen[0], seen[1]) {
		t.Errorf("two sessions sent %q", seen)
	}
}
