package e2e

import (
	"debug/macho"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// packed makes a .deb by scripts/package with some settings, and returns its path.
func packed(settings ...string) (string, error) {
	c := exec.Command("../package", "--quick", "../../build/e2e")
	c.Env, c.Stderr = append(os.Environ(), settings...), os.Stderr
	out, err := c.Output()
	return strings.TrimSpace(string(out)), err
}

var packedOnce = sync.OnceValues(func() (string, error) {
	files, _ := build() // needs has seen to it
	return packed("EUCAD_BINARY=" + files.eucad)
})

// deb returns the package of the eucad that is tested.
func deb(t testing.TB) string {
	t.Helper()
	needs(t)
	path, err := packedOnce()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// All packages are built twice, to the same bytes. The .deb is installed with all that it needs, started and
// purged in a fresh Debian 12 and 13.
func TestPackages(t *testing.T) {
	tier.Require(t, tier.Install)
	needs(t)
	dir := libvirttest.Dir(t)
	inDir(t, dir, `export EUCAD_PGO=off # which would compile everything once more
		../package $0/a; (umask 077; TZ=Asia/Tokyo ../package $0/b); diff -r $0/a $0/b
		grep -q modernc.org/sqlite $0/a/*.json
		for p in $0/a/*.rpm; do rpm --dbpath $0/rpm -K $p; rpm --dbpath $0/rpm -qcp $p | grep /etc/eucad/eucad.conf; done`)
	inDir(t, dir, `cd $0/a; sha256sum -c SHA256SUMS; diff <(ls eucad* | sort) <(cut -c67- SHA256SUMS | sort)`)
	for arch, cpu := range map[string]macho.Cpu{"amd64": macho.CpuAmd64, "arm64": macho.CpuArm64} {
		inDir(t, dir, `cd $0; skopeo inspect --format {{.Architecture}} oci-archive:$(echo a/eucad-sim_*_$1.tar) | grep -x $1
			tar -xf a/*_macos_$1.tar.gz --strip-components 1; grep untested README`, arch)
		f, err := macho.Open(dir + "/eucad")
		if err != nil {
			t.Fatal(err)
		}
		if f.Close(); f.Cpu != cpu {
			t.Errorf("the macOS binary for %s is for %v", arch, f.Cpu)
		}
	}
	const inside = `ip link set lo up
		eucad setup --log warn; systemctl is-enabled eucad; systemd-analyze verify --man=no eucad.service
		virtlogd -d; libvirtd -d
		set -a; . /etc/eucad/eucad.conf; eucad &
		timeout 120 sh -c 'until eucad node list | grep "in service"; do sleep 1; done'
		kill $!; wait; eucad purge --yes; dpkg --purge eucad; test ! -e /etc/eucad`
	for _, suite := range []string{"bookworm", "trixie"} {
		inDir(t, dir, `INSIDE=$2 unshare --mount mmdebstrap --variant=apt --include=systemd-sysv \
			--dpkgopt=force-unsafe-io \
			--customize-hook="upload $(echo $0/a/*_amd64.deb) /eucad.deb" \
			--customize-hook='chroot $1 apt-get install -y /eucad.deb' \
			--customize-hook='unshare --net --pid --fork --root=$1 --mount-proc bash -exc "$INSIDE"' $1 /dev/null`, suite, inside)
	}
}

// The package has the whole manual, and every file that it links to. TestLinks checks the anchors.
func TestPackagedManual(t *testing.T) {
	tier.Require(t, tier.Guests)
	pages := inDir(t, t.TempDir(), `dpkg-deb -x "$1" $0; cd ../..
		git ls-files docs README.md SECURITY.md | xargs -I {} cmp {} $0/usr/share/doc/eucad/{}
		find $0 -name '*.md'`, deb(t))
	link := regexp.MustCompile(`(?:\]\(|src=")([^)#:"]+)[)#"]`)
	for page := range strings.SplitSeq(pages, "\n") {
		for _, m := range link.FindAllStringSubmatch(doctest.Read(t, page).Prose, -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), m[1])); err != nil {
				t.Errorf("%s links to %s, which the package lacks: see manual in scripts/package", page, m[1])
			}
		}
	}
}
