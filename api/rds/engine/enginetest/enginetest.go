// Package enginetest runs real database servers on this machine, and tests what engine.Engine promises of them.
package enginetest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/api/rds/engine"
	"eucad/scripts/tier"
)

const nobody = 65534

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t testing.TB, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v: %s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// tempDir returns one that other users can enter, with a name that is short enough for sockets.
func tempDir(t testing.TB) string {
	dir, err := os.MkdirTemp("", "rds")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	check(t, os.Chmod(dir, 0o755))
	return dir
}

// Unpack returns a directory with the content of build/packs/NAME.pack, which lasts as long as the test.
func Unpack(t testing.TB, name string) string {
	t.Helper()
	root, err := os.Getwd()
	check(t, err)
	for ; root != "/"; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
	}
	file := filepath.Join(root, "build/packs", name+".pack")
	if _, err := os.Stat(file); err != nil {
		tier.Missing(t, "build/packs lacks %s: scripts/test databases builds it with micromamba", name)
	}
	dir := tempDir(t)
	image, pack := filepath.Join(dir, "image"), filepath.Join(dir, "pack")
	run(t, "tar", "-C", dir, "-xf", file, "image")
	run(t, "fsck.erofs", "--extract="+pack, image)
	check(t, os.Remove(image))
	relocate(t, filepath.Join(pack, "bin/postgres"), pack)
	return pack
}

// relocate changes the paths that are built into a program from conda-forge, which pads them for this purpose.
func relocate(t testing.TB, program, pack string) {
	const mounted = "/var/lang"
	code, err := os.ReadFile(program)
	if os.IsNotExist(err) {
		return
	}
	check(t, err)
	padding := make([]byte, len(pack)-len(mounted))
	path := regexp.MustCompile(mounted + `[^\x00]*\x00{` + strconv.Itoa(len(padding)+1) + `}`)
	check(t, os.WriteFile(program, path.ReplaceAllFunc(code, func(old []byte) []byte {
		return append([]byte(pack), bytes.TrimSuffix(old[len(mounted):], padding)...)
	}), 0o755))
}

var hosts atomic.Uint32

// NewHost returns one with an empty volume, a loopback address of its own, and a user other than root.
func NewHost(t testing.TB, pack string) engine.Host {
	t.Helper()
	dir, pid := tempDir(t), os.Getpid()
	h := engine.Host{
		Pack: pack, Dir: filepath.Join(dir, "volume"), Run: filepath.Join(dir, "run"), UID: os.Getuid(), GID: os.Getgid(),
		Listen: netip.AddrFrom4([4]byte{127, byte(pid>>8) | 128, byte(pid), byte(hosts.Add(1)%250 + 1)}),
		Peers:  netip.MustParsePrefix("127.0.0.0/8"),
	}
	if h.UID == 0 {
		h.UID, h.GID = nobody, nobody
	}
	check(t, os.Mkdir(h.Dir, 0o755))
	for _, name := range []string{"../run", engine.DataDir, engine.LogsDir, engine.TempDir} {
		check(t, os.Mkdir(filepath.Join(h.Dir, name), 0o700))
		check(t, os.Chown(filepath.Join(h.Dir, name), h.UID, h.GID))
	}
	return h
}

// Snapshot returns a new host with a copy of another's volume. An engine that runs there is frozen meanwhile.
func Snapshot(t testing.TB, from engine.Host) engine.Host {
	t.Helper()
	h := NewHost(t, from.Pack)
	signal(from, syscall.SIGSTOP)
	defer signal(from, syscall.SIGCONT)
	signal(from, syscall.SIGSTOP) // those that were started during the first pass
	run(t, "cp", "-a", from.Dir+"/.", h.Dir)
	return h
}

// signal sends one to the processes that work on a host's volume, and returns their number.
func signal(h engine.Host, s syscall.Signal) (n int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd") // the pattern is valid
	for _, link := range links {
		dir, _ := os.Readlink(link) // the process may have ended
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
		if strings.HasPrefix(dir, h.Dir+"/") && syscall.Kill(pid, s) == nil {
			n++
		}
	}
	return n
}

// Certificate returns a new self-signed one and its key, as PEM.
func Certificate(t testing.TB) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		DNSNames:  []string{"database.test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	template.Subject.CommonName = template.DNSNames[0]
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	check(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}
