package e2e

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/scripts/tier"
)

const pxeLayout = `
host outside -        lan=10.77.0.254/24
host first   eucad-1a lan=10.77.0.1/24 -- --role frontend --peer-listen 10.77.0.1:8774 --mesh off
host head    eucad-1a lan=10.77.0.2/24 -- --role cluster --join 10.77.0.1:8774 --mesh off --hypervisor sim
`

// background runs a command on a host until stop is called, or the lab ends; it returns what that says.
func (m *machine) background(command string) (said *logBuffer, stop func()) {
	m.t.Helper()
	said, pid := &logBuffer{}, "/run/"+rand.Text()
	c := m.command(m.t.Context(), "sh", "-c", "echo $$ >"+pid+"; exec "+command)
	c.Stdout, c.Stderr = said, said
	if err := c.Start(); err != nil {
		m.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		m.try("sh", "-c", "kill $(cat "+pid+")")
		c.Wait()
	})
	m.t.Cleanup(func() {
		if stop(); m.t.Failed() {
			m.t.Logf("%s:\n%s", command, said.String()[max(said.Len()-32<<10, 0):]) // a kernel trace is long
		}
	})
	return said, stop
}

// hears waits until a command has said some words.
func (m *machine) hears(said *logBuffer, words string) {
	m.t.Helper()
	m.eventually(words, func() error {
		if !strings.Contains(said.String(), words) {
			return errors.New("it was not said")
		}
		return nil
	})
}

// servePXE runs eucad pxe on the lab's front end.
func (l *lab) servePXE(flags string) (said *logBuffer, stop func()) {
	l.t.Helper()
	front, key := l.host("first"), filepath.Join(l.dir, "key")
	front.ok("sh", "-c", "test -e "+key+" || ssh-keygen -q -t ed25519 -N '' -f "+key)
	said, stop = front.background("eucad pxe --interface lan --ssh-keys " + key + ".pub --package " +
		deb(l.t) + " " + flags)
	front.hears(said, "serving network boot")
	return said, stop
}

// bare switches on a machine with an empty disk in the lab's network, and returns what its serial port says.
func (l *lab) bare(mac, options string) (said *logBuffer, stop func()) {
	l.t.Helper()
	m, tap := l.host("outside"), "bare"+mac[len(mac)-2:]
	disk := filepath.Join(l.dir, tap)
	m.ok("sh", "-ec", "ip tuntap add $0 mode tap; ip link set $0 master lan up; truncate -s 16G $1", tap, disk)
	return m.background("qemu-system-x86_64 -machine q35 -m 2048 -display none -serial stdio -device virtio-rng-pci" +
		" -drive if=none,id=disk,format=raw,cache=unsafe,file=" + disk + " -device virtio-blk-pci,drive=disk,bootindex=2" +
		" -netdev tap,id=lan,script=no,downscript=no,ifname=" + tap +
		" -device virtio-net-pci,netdev=lan,bootindex=1,mac=" + mac + options)
}

// A machine with either firmware boots what stands for the installer once it is approved: with addresses of
// ours, and beside another DHCP server.
func TestNetworkBoot(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, pxeLayout)
	front, dir := l.host("first"), filepath.Join(l.dir, "mirror")
	front.ok("sh", "-ec", `../image/tiny --kernel $0; cd $0; mv vmlinuz linux; mv initrd initrd.gz
		mkdir -p dists/bookworm; touch dists/bookworm/Release leases
		printf 'interface lan\nstart 10.77.0.200\nend 10.77.0.209\nopt subnet 255.255.255.0\nlease_file %s\n' $0/leases >dhcp`,
		dir)
	const bios, uefi = "", ",romfile= -bios /usr/share/ovmf/OVMF.fd" // the card's ROM is iPXE; OVMF has to fetch it
	const own, proxy = "--range 10.77.0.100-10.77.0.109", ""
	cases := [][2]string{{bios, own}, {uefi, proxy}, {bios, proxy}, {uefi, own}}
	if !tier.Full() {
		cases = cases[:2]
	}
	for n, tt := range cases {
		mac, stopOther := fmt.Sprintf("52:54:00:00:00:%02d", n), func() {}
		if tt[1] == proxy {
			_, stopOther = l.host("outside").background("busybox udhcpd -f " + dir + "/dhcp")
		}
		_, stopServer := l.servePXE("--mirror " + dir + " --installer " + dir + " --append console=ttyS0 " + tt[1])
		said, stop := l.bare(mac, tt[0])
		front.tells(mac, "node", "approve")
		if n == 0 {
			front.tells("waiting", "node", "approve")
		}
		front.ok("eucad", "node", "approve", "--yes", mac)
		front.hears(said, "url=http://10.77.0.1:8779/machine/"+mac+"/preseed")
		stop()
		stopServer()
		stopOther()
	}
}

// A machine with an empty disk is installed, and ends as a node in service: by Debian's installer, and by a
// small one of ours, for not every mirror has the parts of Debian's.
func TestBareMetal(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Run("debian", func(t *testing.T) {
		newLab(t, pxeLayout).installBare("/usr/lib/debian-installer/images/12/amd64/text/debian-installer/amd64")
	})
	t.Run("ours", func(t *testing.T) {
		l := newLab(t, pxeLayout)
		script := `made=$(../xenlab build); install -D testdata/installer $0/init; cd $0; cp $made/vmlinuz linux
			{ cat $made/initrd; echo init | busybox cpio -o -H newc; } >initrd.gz
			mount -o ro $made/disk /mnt; tar -cf system.tar -C /mnt .`
		if out, err := exec.Command("unshare", "--mount", "sh", "-ec", script, l.dir+"/ours").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		l.installBare(l.dir + "/ours")
	})
}

func (l *lab) installBare(installer string) {
	l.t.Helper()
	front, mac := l.host("first"), "52:54:00:00:00:01"
	front.ok("sh", "-c", "echo "+mac+" metal eucad-1a >/run/machines")
	served, _ := l.servePXE("--mirror " + l.mirror("first") + " --yes --machines /run/machines" +
		" --range 10.77.0.100-10.77.0.109" +
		" --installer " + installer + " --append 'DEBIAN_FRONTEND=text --- console=ttyS0 mitigations=off'")
	said, _ := l.bare(mac, "")
	stuck, missing := regexp.MustCompile(`Prompt:|\[Press enter|Kernel panic`), regexp.MustCompile(`[^/]+\.udeb`)
	for end := time.Now().Add(time.Hour); inService(front, "metal")() != nil; time.Sleep(5 * time.Second) {
		if part := missing.FindString(served.String()); part != "" {
			l.t.Skip("the installer has its network, answers and mirror, and the mirror has no ", part)
		}
		if time.Now().After(end) || stuck.MatchString(said.String()) {
			l.t.Fatal("the installer asks something, or does not end")
		}
	}
	front.tells("installed", "node", "approve")
	ssh := "ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -i " + filepath.Join(l.dir, "key")
	front.ok("eucad", "uninstall", "--yes", "--ssh", ssh, "metal")
}

// mirror brings this machine's mirror of Debian to the loopback device of a host, and returns its URL there.
func (l *lab) mirror(host string) string {
	l.t.Helper()
	out, err := exec.Command("apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: bookworm").Output()
	first, _, _ := strings.Cut(string(out), "\n")
	ours, perr := neturl.Parse(first)
	pid, rerr := os.ReadFile(filepath.Join(l.dir, "lab/hosts", host, "pid"))
	if err := cmp.Or(err, perr, rerr); err != nil {
		l.t.Fatal(err)
	}
	var there net.Listener
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread() // for good: the thread ends in that network
		var ns *os.File
		if ns, err = os.Open("/proc/" + strings.Fields(string(pid))[0] + "/ns/net"); err == nil {
			err = errors.Join(unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET), ns.Close())
		}
		if err == nil {
			there, err = net.Listen("tcp", "127.0.0.1:0")
		}
	})
	if wg.Wait(); err != nil {
		l.t.Fatal(err)
	}
	s := &http.Server{Handler: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(ours) }}}
	go s.Serve(there)
	l.t.Cleanup(func() { s.Close() })
	return "http://" + there.Addr().String()
}
