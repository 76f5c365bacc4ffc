package model

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/sigv4/sigv4test"
	"eucad/net/link"
	"eucad/scripts/tier"
)

const minioProgram = "../../build/minio/bin/minio"

// BenchmarkMinIO sends the same requests to three processes that share a disk, in turns: MinIO with one drive, eucad
// with --unencrypted-buckets, and eucad with its default of AES256. Their metrics begin with "minio-", nothing and
// "aes-". Rates and CPU times are medians of the turns, and x-minio is the ratio of the rates.
//
// Each PUT creates an object and signs its SHA-256, as AWS's clients do without TLS. That hash and the ETag's MD5 are
// most of the CPU time of a large PUT in either server. GETs are served from the page cache, which both use.
//
// Before it answers a PUT, eucad flushes the object's file, its directory and the index. MinIO flushes the object's
// files in a temporary directory and renames them, but flushes no directory, as strace and RenameData in its
// cmd/xl-storage.go show. A power loss can therefore undo a PUT that MinIO has acknowledged.
func BenchmarkMinIO(b *testing.B) {
	if _, err := os.Stat(minioProgram); err != nil {
		b.Skip("build/minio lacks MinIO: scripts/bench installs it with micromamba")
	}
	if os.Geteuid() != 0 {
		b.Skip("MinIO's network namespace needs root")
	}
	for _, load := range []s3Load{
		{name: "4KiB", size: 4 << 10, clients: 16, objects: 1600},
		{name: "64KiB", size: 64 << 10, clients: 16, objects: 640},
		{name: "1MiB", size: 1 << 20, clients: 16, objects: 96},
		{name: "64MiB", size: 64 << 20, clients: 1, objects: 2},
	} {
		if !tier.Full() {
			load.objects = load.clients
		}
		b.Run(load.name, func(b *testing.B) {
			// A server dies with the thread that started it, and NS.Do ends any thread that it can get.
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			servers := []*s3Server{startMinIO(b), startS3(b, "", "--unencrypted-buckets"), startS3(b, "aes-")}
			body := randomBytes(1, load.size)
			for _, s := range servers {
				s.turn(b, load, "PUT", "read", body)
				s.turn(b, load, "GET", "read", nil)
			}
			b.Run("put", func(b *testing.B) {
				load.compare(b, servers, func(s *s3Server, round int) (float64, float64) {
					return s.turn(b, load, "PUT", fmt.Sprint(round), body)
				})
			})
			b.Run("get", func(b *testing.B) {
				load.compare(b, servers, func(s *s3Server, _ int) (float64, float64) {
					return s.turn(b, load, "GET", "read", nil)
				})
			})
		})
	}
}

// An s3Load is the work of one turn.
type s3Load struct {
	name                   string
	size, clients, objects int
}

// compare gives each server a turn in each iteration, and compares the others with the first.
func (l s3Load) compare(b *testing.B, servers []*s3Server, turn func(s *s3Server, round int) (rate, cpu float64)) {
	rates, cpus := make([][]float64, len(servers)), make([][]float64, len(servers))
	for round := 0; b.Loop(); round++ {
		for n := range servers {
			n = (n + round) % len(servers)
			rate, cpu := turn(servers[n], round)
			rates[n], cpus[n] = append(rates[n], rate), append(cpus[n], cpu)
		}
	}
	median := func(all []float64) float64 { slices.Sort(all); return all[len(all)/2] }
	b.ReportMetric(0, "ns/op")
	for n, s := range servers {
		b.ReportMetric(median(rates[n]), s.prefix+"objects/s")
		b.ReportMetric(median(rates[n])*float64(l.size)/(1<<20), s.prefix+"MiB/s")
		if b.ReportMetric(median(cpus[n]), s.prefix+"ms-cpu"); n > 0 {
			b.ReportMetric(median(rates[n])/median(rates[0]), s.prefix+"x-minio")
		}
	}
}

// An s3Server is a process with a bucket named bench.
type s3Server struct {
	prefix              string // of its metrics
	host, keyID, secret string
	network             *link.NS
	cpuTime             func() time.Duration
}

func startS3(b *testing.B, prefix string, args ...string) *s3Server {
	c := newCloud(b)
	c.front.args = append(c.front.args, args...)
	c.start(c.front)
	c.eucad("account", "create", "client")
	c.eucad("account", "limit", "client", "unlimited")
	a := c.account("client")
	a.call("s3", "PUT", "/bench", nil)
	network, err := link.Here()
	c.must(err)
	b.Cleanup(func() { network.Close() })
	return &s3Server{prefix, strings.Trim(strings.TrimPrefix(a.Endpoint, "http://"), "/"), a.AccessKeyID,
		a.SecretAccessKey, network, func() time.Duration { return c.cpuTimeOf(c.front) }}
}

// startMinIO starts MinIO in a network namespace that has only loopback.
func startMinIO(b *testing.B) *s3Server {
	c := newCloud(b)
	s := &s3Server{prefix: "minio-", host: "127.0.0.1:9000", keyID: "AKIAMINIO", secret: "secretsecret",
		cpuTime: func() time.Duration { return c.cpuTimeOf(c.front) }}
	cmd := exec.Command("sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		minioProgram, "server", "--quiet", "--address", s.host, c.front.dir)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.dir, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_ROOT_USER=" + s.keyID, "MINIO_ROOT_PASSWORD=" + s.secret}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	log, err := os.Create(c.path("front.log"))
	c.must(err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	c.must(cmd.Start())
	exited := make(chan struct{})
	c.front.cmd, c.front.exited = cmd, exited
	go func() {
		cmd.Wait()
		close(exited)
	}()
	s.network, err = link.NSOf(cmd.Process.Pid)
	c.must(err)
	b.Cleanup(func() { s.network.Close() })
	c.await("MinIO has created the bucket", func() error {
		conn, err := s.dial()
		if err != nil {
			return err
		}
		defer conn.Close()
		return conn.do(s.head(b, "PUT", "/bench", 0, sha256.Sum256(nil)), nil, 0)
	})
	return s
}

// head returns the head of a signed request.
func (s *s3Server) head(b *testing.B, method, path string, size int, sum [sha256.Size]byte) []byte {
	r, err := http.NewRequest(method, "http://"+s.host+path, nil)
	if err != nil {
		b.Fatal(err)
	}
	sigv4test.Sign(r, fmt.Sprintf("%x", sum), s.keyID, s.secret)
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n", method, path, s.host, size)
	r.Header.Write(&out)
	return append(out.Bytes(), "\r\n"...)
}

// turn writes or reads the objects of a folder. It returns the objects a second, and the server's CPU time for each in
// milliseconds. The requests are signed beforehand, because the clients share the server's processors.
func (s *s3Server) turn(b *testing.B, l s3Load, method, folder string, body []byte) (rate, cpu float64) {
	heads, sum := make([][]byte, l.objects), sha256.Sum256(body)
	for n := range heads {
		heads[n] = s.head(b, method, fmt.Sprintf("/bench/%s/%d", folder, n), len(body), sum)
	}
	conns := make([]*s3Conn, l.clients)
	for n := range conns {
		var err error
		if conns[n], err = s.dial(); err != nil {
			b.Fatal(err)
		}
		defer conns[n].Close()
	}
	var clients errgroup.Group
	start, used := time.Now(), s.cpuTime()
	for first, conn := range conns {
		clients.Go(func() (err error) {
			for n := first; n < len(heads) && err == nil; n += len(conns) {
				err = conn.do(heads[n], body, l.size-len(body))
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		b.Fatalf("%s %s: %v", method, s.host, err)
	}
	objects := float64(l.objects)
	return objects / time.Since(start).Seconds(), 1000 * (s.cpuTime() - used).Seconds() / objects
}

type s3Conn struct {
	net.Conn
	in *bufio.Reader
}

func (s *s3Server) dial() (c *s3Conn, err error) {
	err = s.network.Do(func() error {
		conn, err := net.Dial("tcp", s.host)
		if err != nil {
			return err
		}
		c = &s3Conn{conn, bufio.NewReaderSize(conn, 256<<10)}
		return conn.SetDeadline(time.Now().Add(waitMax))
	})
	return c, err
}

// do sends a request, and expects a successful response with a body of that size.
func (c *s3Conn) do(head, body []byte, size int) error {
	if _, err := (&net.Buffers{head, body}).WriteTo(c.Conn); err != nil {
		return err
	}
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK || resp.ContentLength != int64(size) {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 500))
		return fmt.Errorf("%s with %d bytes: %q", resp.Status, resp.ContentLength, text)
	}
	_, err = c.in.Discard(size)
	return err
}
