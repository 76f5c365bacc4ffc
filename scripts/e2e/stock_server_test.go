package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// The addresses around the stock server.
const (
	stockSSH   = "192.168.76.2" // its management interface
	stockLAN   = "192.168.77.2" // its address on the site's network, on eno1.100
	siteRouter = "192.168.77.1"
	siteWeb    = "203.0.113.9" // a web server beyond the site's router
)

// A stockServer is the Debian server of scripts/image/stock, running under emulation. QEMU emulates AMD's SVM, so
// the server runs its guests on real KVM.
type stockServer struct {
	*machine          // the server; each command is a line for its shell
	site     *machine // the site's router, which also runs the clients
	lab      *lab
	serial   *logBuffer
}

// bootStockServer boots a new server in a network namespace of the test's own.
func bootStockServer(t *testing.T) *stockServer { return bootStockServerWith(t, "", "") }

// bootStockServerWith adds options for the server's kernel and for its QEMU.
func bootStockServerWith(t *testing.T, kernel, qemu string) *stockServer {
	t.Helper()
	needs(t)
	s := bootServer(t, buildImage(t, "stock"), "qemu-system-x86_64", kernel, qemu)
	s.give("testdata/stock/hold-kvm.sh", "hold-kvm.sh")
	s.give("testdata/stock/hold-kvm.service", "/etc/systemd/system/hold-kvm.service")
	s.ok("systemctl enable --now hold-kvm.service")
	return s
}

// buildImage runs a script of scripts/image, and returns the directory that it prints.
func buildImage(t *testing.T, script string) string {
	t.Helper()
	build := exec.Command("../image/" + script)
	build.Stderr = os.Stderr
	out, err := build.Output()
	if err != nil {
		t.Fatalf("scripts/image/%s: %v", script, err)
	}
	return strings.TrimSpace(string(out))
}

// bootServer boots an image like that of scripts/image/stock with the command emulator.
func bootServer(t *testing.T, image, emulator, kernel, qemu string) *stockServer {
	t.Helper()
	l := newLab(t, "host outside -\n")
	s := &stockServer{lab: l, site: l.host("outside")}
	s.machine = &machine{t: t, eucad: "eucad", env: slices.Clone(l.env)}
	s.command = func(ctx context.Context, line string, more ...string) *exec.Cmd {
		return s.site.command(ctx, "ssh", slices.Concat([]string{"-F", s.sshConfig(), "stock", line}, more)...)
	}
	s.said = func() string {
		out, _ := s.within(time.Minute, "journalctl -n 120 -o short-precise -u 'eucad*' -u libvirtd -u second")
		return out
	}
	s.site.said = s.said
	// One multiplexed connection saves a slow key exchange per command, and carries the API.
	config := fmt.Sprintf(`Host stock
	HostName %s
	User root
	IdentityFile %s/key
	StrictHostKeyChecking no
	UserKnownHostsFile /dev/null
	LogLevel error
	KexAlgorithms curve25519-sha256
	ConnectTimeout 20
	ServerAliveInterval 20
	ControlPath %s/ssh.sock
`, stockSSH, image, l.dir)
	if err := os.WriteFile(s.sshConfig(), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}

	disk := filepath.Join(l.dir, "stock.qcow2")
	s.site.ok("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", image+"/disk.raw", disk)
	s.site.ok("sh", "-ec", `
		for tap in manage site; do ip tuntap add $tap mode tap; ip link set $tap up; done
		ip address add 192.168.76.1/24 dev manage
		ip address add `+siteRouter+`/24 dev site
		ip address add 198.18.255.254/16 dev site
		ip address add `+siteWeb+`/32 dev lo
		mkdir /run/www; echo hello >/run/www/index.html`)
	s.site.background("busybox httpd -f -h /run/www")
	s.serial, _ = s.site.background(emulator + fmt.Sprintf(" -machine q35 -accel tcg,thread=multi "+
		"-cpu EPYC,+svm,+npt -smp 2 -m 6G -kernel %[1]s/vmlinuz -initrd %[1]s/initrd.img "+
		"-append 'root=/dev/vda ro console=ttyS0 net.ifnames=0 %[4]s' %[5]s -drive file=%[2]s,if=virtio,cache=unsafe "+
		"-device virtio-rng-pci -nic tap,ifname=manage,%[3]s -nic tap,ifname=site,%[3]s "+
		"-display none -vga none -monitor none -serial stdio",
		image, disk, "model=virtio-net-pci,script=no,downscript=no", kernel, qemu))
	s.site.background(fmt.Sprintf("sh -c 'while :; do rm -f %s/ssh.sock; ssh -qF %s -M -N -L 8773:127.0.0.1:8773 stock; "+
		"sleep 2; done'", l.dir, s.sshConfig()))
	s.connect()
	// Guests must stay off CPU 0. When any emulated CPU restores its FPU state, QEMU's cpu_clear_ignne rewrites CPU 0's
	// flags without a lock. That can undo a part of a concurrent VM entry or exit, and crash the guest or the server.
	s.ok("systemctl set-property machine.slice AllowedCPUs=1")

	s.give("testdata/stock/site.sh", "site.sh")
	s.give("testdata/stock/second.sh", "second.sh")
	s.give("testdata/stock/site.service", "/etc/systemd/system/site.service")
	s.ok("chmod +x second.sh; systemctl enable --now site.service")
	return s
}

func (s *stockServer) sshConfig() string { return filepath.Join(s.lab.dir, "stock.ssh") }

// connect waits until the server has booted.
func (s *stockServer) connect() {
	s.t.Helper()
	s.site.eventually("SSH to the stock server", func() error {
		time.Sleep(2 * time.Second)
		_, err := s.site.try("ssh", "-F", s.sshConfig(), "-O", "check", "stock")
		return err
	})
	s.try("systemctl is-system-running --wait") // "degraded" is fine: it has no hardware to monitor
}

// step runs f as a subtest in which the machines report their failures, so that later steps still run.
func (s *stockServer) step(name string, f func(t *testing.T)) bool {
	parent := s.t.(*testing.T)
	return parent.Run(name, func(t *testing.T) {
		s.t, s.site.t = t, t
		defer func() {
			if t.Failed() {
				t.Log(s.said())
			}
			s.t, s.site.t = parent, parent
		}()
		f(t)
	})
}
