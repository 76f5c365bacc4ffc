package libvirt

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

var debian13Run = flag.String("debian13.run", "", "in TestDebian13, run only the tests that match this")

// enterRoot runs a test binary in a throwaway overlay of a root file system, with this machine's
// devices, the repository and the test guest's kernel.
const enterRoot = `set -eu
root=$1 work=$2 repo=$3 cache=$4 binary=$5
shift 5
mount -t tmpfs tmpfs "$work"
cd "$work"
mkdir upper work root
mount -t overlay -o "lowerdir=$root,upperdir=$work/upper,workdir=$work/work" overlay root
cd root
mkdir -p src old cache/eucad-hypertest
mount --bind "$repo" src
mount --bind "$cache" cache/eucad-hypertest
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
mount -t tmpfs -o mode=1777 tmpfs tmp
cp "$binary" suite
pivot_root . old
hash -r
umount -l /old
cd /src/hyper/libvirt
libvirtd --version
qemu-system-x86_64 --version
XDG_CACHE_HOME=/cache TMPDIR=/tmp /suite "$@"
`

// TestDebian13 runs this package's tests with Debian 13's libvirt, QEMU, OVMF and udev, and with its backports:
//
//	EUCAD_SLOW=1 go test ./hyper/libvirt -run TestDebian13 -timeout 30m -v
func TestDebian13(t *testing.T) {
	tier.Require(t, tier.Stock)
	if why := libvirttest.Missing(); why != "" {
		t.Skip(why)
	}
	t.Run("stable", func(t *testing.T) { testInDebian13(t) })
	t.Run("backports", func(t *testing.T) { testInDebian13(t, "--backports") })
}

// debian13 returns the directory of a root file system.
func debian13(t *testing.T, imageOptions ...string) string {
	build := exec.CommandContext(t.Context(), "../../scripts/image/trixie", imageOptions...)
	build.Stderr = t.Output()
	root, err := build.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(root))
}

func testInDebian13(t *testing.T, imageOptions ...string) {
	root := debian13(t, imageOptions...)
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	suite := exec.CommandContext(t.Context(), "bash", "-c", enterRoot, "debian13", root,
		t.TempDir(), repo, hypertest.KernelTree(t), self,
		"-test.v", "-test.run="+*debian13Run, "-test.skip=Debian13|Xen|CloudInit") // it has only libvirt and QEMU
	suite.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig: syscall.SIGKILL}
	out, err := suite.CombinedOutput()
	t.Logf("in Debian 13:\n%s", strings.ReplaceAll("\n"+string(out), "\n", "\n| "))
	if err != nil {
		t.Fatal(err)
	}
	if len(imageOptions) > 0 && !strings.Contains(string(out), "~bpo13") {
		t.Error("QEMU is not that of the backports")
	}
	if *debian13Run != "" {
		return
	}
	for _, name := range []string{"TestConformance", "TestDisksWhileRunning", "TestUEFI"} { // none may be skipped
		if !strings.Contains(string(out), "--- PASS: "+name+" ") {
			t.Errorf("%s did not run", name)
		}
	}
}
