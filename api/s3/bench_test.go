package s3

import (
	"bufio"
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/sigv4/sigv4test"
	"eucad/scripts/tier"
	"eucad/store/base/file"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqlite"
)

// full reports whether benchmarks run in full size, as scripts/bench has them. The others
// only see that they work.
func full() bool { return tier.Full() }

// A wire is a connection of a client that costs next to nothing: what is measured is the
// server.
type wire struct {
	net.Conn
	in *bufio.Reader
}

func (s *site) dial() *wire {
	s.t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
	if err != nil {
		s.t.Fatal(err)
	}
	return &wire{c, bufio.NewReaderSize(c, 256<<10)}
}

// request returns a signed request as it goes over the wire.
func (s *site) request(method, path string, body []byte) []byte {
	s.t.Helper()
	r, err := http.NewRequest(method, s.url+path, bytes.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	hash := sha256.Sum256(body)
	sigv4test.Sign(r, hex.EncodeToString(hash[:]), "AKIAME", "secret")
	var out bytes.Buffer
	if err := r.Write(&out); err != nil {
		s.t.Fatal(err)
	}
	return out.Bytes()
}

// do sends a request, and returns how many bytes the answer has.
func (w *wire) do(request []byte) (size int64, err error) {
	if _, err := w.Write(request); err != nil {
		return 0, err
	}
	status := ""
	for {
		line, err := w.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		if status == "" {
			status = string(line[len("HTTP/1.1 "):])
		}
		if rest, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			fmt.Sscan(string(rest), &size)
		}
		if len(line) == 2 {
			break
		}
	}
	n, err := w.in.Discard(int(size))
	if err == nil && (status[0] != '2' || int64(n) != size) {
		err = fmt.Errorf("%d bytes of %d, %s", n, size, status)
	}
	return size, err
}

func (s *site) must(method, path string, body []byte) {
	s.t.Helper()
	w := s.dial()
	defer w.Close()
	if _, err := w.do(s.request(method, path, body)); err != nil {
		s.t.Fatal(method, path, err)
	}
}

const (
	clients  = 16
	smallest = 4 << 10 // bytes of small objects
	popular  = 100     // objects that are read
)

// BenchmarkSmallObjects has 16 clients store and read objects of 4 KiB. What is stored is
// durable when it is told. syncs/s is how often the disk can be made to be sure of 4 KiB
// more, one time after the other.
func BenchmarkSmallObjects(b *testing.B) {
	n := 100
	if full() {
		n = 10_000
	}
	s := newSite(b)
	s.must("PUT", "/bench", nil)
	body := bytes.Repeat([]byte("small"), smallest/5+1)[:smallest]
	wires := make([]*wire, clients)
	for i := range wires {
		wires[i] = s.dial()
		defer wires[i].Close()
	}
	run := func(b *testing.B, method string, body []byte) {
		var took time.Duration
		round, cpu := 0, time.Duration(0)
		for b.Loop() {
			b.StopTimer()
			round++
			requests := make([][]byte, n)
			for i := range requests {
				key := i % popular
				if method == "PUT" {
					key = round*n + i
				}
				requests[i] = s.request(method, fmt.Sprintf("/bench/%d", key), body)
			}
			b.StartTimer()
			start, used := time.Now(), cpuTime()
			var all sync.WaitGroup
			for c, w := range wires {
				all.Go(func() {
					for i := c; i < n; i += clients {
						if _, err := w.do(requests[i]); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			took, cpu = took+time.Since(start), cpu+cpuTime()-used
		}
		b.ReportMetric(float64(cpu.Microseconds())/float64(n*b.N), "µs-cpu")
		b.ReportMetric(float64(n*b.N)/took.Seconds(), strings.ToLower(method)+"s/s")
	}
	b.Run("put", func(b *testing.B) {
		run(b, "PUT", body)
		b.ReportMetric(syncs(b, s.dir), "syncs/s")
	})
	for i := range popular {
		s.must("PUT", fmt.Sprintf("/bench/%d", i), body)
	}
	b.Run("get", func(b *testing.B) { run(b, "GET", nil) })
}

// cpuTime returns how long processors have worked for this process: what does not depend on
// who else needs them.
func cpuTime() time.Duration {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u) // it can't fail for oneself
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// syncs returns how often a second 4 KiB more are made durable in a file.
func syncs(b *testing.B, dir string) float64 {
	f, err := os.Create(filepath.Join(dir, "floor"))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	start, n := time.Now(), 0
	for ; time.Since(start) < time.Second/10; n++ {
		if _, err := f.Write(make([]byte, smallest)); err != nil {
			b.Fatal(err)
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			b.Fatal(err)
		}
	}
	return float64(n) / time.Since(start).Seconds()
}

// BenchmarkLargeObjects stores and reads objects of 64 MiB, in turns with the floors that bound them. Each metric is
// a throughput relative to that of a file in the same directory. The page cache is empty, and writes are durable.
// The processors bound S3, so a faster disk lowers the ratios.
//
// MD5 cannot use a second core, which limits a write. A read is limited by the copy through the socket: eucad
// verifies each block, so it cannot use sendfile.
func BenchmarkLargeObjects(b *testing.B) {
	data := make([]byte, 1<<20)
	if full() {
		data = make([]byte, 64<<20)
	}
	for i := range data {
		data[i] = byte(i * i >> 8)
	}
	s := newSite(b)
	s.must("PUT", "/aes", nil)
	if err := s.Store.CreateBucket(b.Context(), "plain", myAccount, nil, nil); err != nil {
		b.Fatal(err)
	}
	raw := filepath.Join(s.dir, "raw")
	server := httptest.NewServer(bareHandler(b, raw, len(data)))
	defer server.Close()
	bare := &site{t: b, url: server.URL}
	send := func(to *site, method, path string, body []byte) func() error {
		w, request := to.dial(), to.request(method, path, body)
		b.Cleanup(func() { w.Close() })
		return func() error { _, err := w.do(request); return err }
	}
	b.Run("put", func(b *testing.B) {
		free := func() { // outside the measurement, because the store frees replaced objects in the background
			if err := errors.Join(os.RemoveAll(raw), file.SyncDir(s.dir)); err != nil {
				b.Fatal(err)
			}
			time.Sleep(time.Duration(len(data)>>20) * 2 * time.Millisecond)
			s.forget()
		}
		s.compare(b, len(data), free, []contender{
			{"raw", func() error { return writeRaw(raw, bytes.NewReader(data)) }},
			{"md5", func() error { md5.Sum(data); return nil }},
			{"http", send(bare, "PUT", "/", data)},
			{"plain", send(s, "PUT", "/plain/k", data)},
			{"aes", send(s, "PUT", "/aes/k", data)},
		})
	})
	b.Run("get", func(b *testing.B) {
		s.must("PUT", "/plain/k", data)
		s.must("PUT", "/aes/k", data)
		bare.must("PUT", "/", data)
		s.compare(b, len(data), s.forget, []contender{
			{"raw", func() error { return readRaw(raw, io.Discard) }},
			{"http", send(bare, "GET", "/", nil)},
			{"plain", send(s, "GET", "/plain/k", nil)},
			{"aes", send(s, "GET", "/aes/k", nil)},
		})
	})
}

type contender struct {
	name string
	run  func() error
}

// compare runs the contenders in turns, each after prepare. It reports their median speed relative to the
// first, and their CPU time, which depends less on other load.
func (s *site) compare(b *testing.B, size int, prepare func(), all []contender) {
	took, cpu := make([][]float64, len(all)), make([][]float64, len(all))
	for b.Loop() {
		for i, c := range all {
			prepare()
			start, used := time.Now(), cpuTime()
			if err := c.run(); err != nil {
				b.Fatal(err)
			}
			took[i], cpu[i] = append(took[i], time.Since(start).Seconds()), append(cpu[i], (cpuTime()-used).Seconds())
		}
	}
	median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
	b.ReportMetric(float64(size)/1e6/median(took[0]), "raw-MB/s")
	for i, c := range all {
		if b.ReportMetric(1000*median(cpu[i]), c.name+"-ms-cpu"); i > 0 {
			b.ReportMetric(median(took[0])/median(took[i]), c.name+"-x-raw")
		}
	}
}

// bareHandler only copies between HTTP and a file. The bytes pass through the process, as they must to be verified.
func bareHandler(b *testing.B, name string, size int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var err error
		if r.Method == http.MethodPut {
			err = writeRaw(name, r.Body)
		} else {
			w.Header().Set("Content-Length", strconv.Itoa(size))
			err = readRaw(name, w)
		}
		if err != nil {
			b.Error(err)
		}
	}
}

// forget has the kernel forget what it knows of the files.
func (s *site) forget() {
	err := filepath.WalkDir(s.dir, func(name string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.Contains(name, "index.db") {
			return nil // one may go meanwhile
		}
		f, err := os.Open(name)
		if err != nil {
			return nil
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

func writeRaw(name string, from io.Reader) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{f}, from, make([]byte, 1<<20))
	return errors.Join(err, f.Sync(), f.Close())
}

func readRaw(name string, to io.Writer) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{f}, make([]byte, 1<<20))
	return errors.Join(err, f.Close())
}

// BenchmarkList reads pages of 1,000 names of a bucket that has a million, from anywhere in
// it.
func BenchmarkList(b *testing.B) {
	if pgtest.Selected() {
		b.Skip("it fills SQLite's index file directly")
	}
	n := 5000
	if full() {
		n = 1_000_000
	}
	s := newSite(b)
	s.must("PUT", "/bench", nil)
	s.must("PUT", "/bench/0000000", []byte("one"))
	c, err := sqlite.Open(filepath.Join(s.dir, "index.db"), time.Minute) // it would take an hour by requests
	if err != nil {
		b.Fatal(err)
	}
	err = c.Exec(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
		INSERT INTO version (bucket, name, age, own, marker, at, size, etag, meta, blob)
		SELECT bucket, printf('%07d', i), age, own, marker, at, size, etag, meta, 0 FROM n, version`, n-1)
	if err := c.Close(); err != nil {
		b.Fatal(err)
	}
	if err != nil {
		b.Fatal(err)
	}
	w := s.dial()
	defer w.Close()
	page := 0
	for b.Loop() {
		b.StopTimer()
		page += 617
		r := s.request("GET", fmt.Sprintf("/bench?list-type=2&start-after=%07d", page*1000%(n-1000)), nil)
		b.StartTimer()
		if size, err := w.do(r); err != nil || size < 100_000 {
			b.Fatal(size, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/1000/float64(b.N), "ms/page")
}
