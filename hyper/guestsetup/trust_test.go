package guestsetup

import (
	"os/exec"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/scripts/tier"
)

// In a mount namespace, /usr is read-only as on Flatcar, whose tool bundles the .pem files in /etc/ssl/certs.
func TestTrustWithReadOnlyUsr(t *testing.T) {
	if err := exec.Command("unshare", "-rm", "test", "!", "-L", "/usr/sbin").Run(); err != nil {
		t.Skip("it needs mount namespaces, and a /usr/sbin apart from /usr/bin:", err)
	}
	for _, existing := range []string{"bin", "share/ca-certificates"} {
		out, err := exec.Command("unshare", "-rm", "sh", "-ec", `
			for dir in /etc /usr/sbin /usr/local; do mount -n -t tmpfs none $dir; done
			mkdir -p /usr/local/$1; mount -n -o remount,bind,ro /usr/local
			cd /usr/sbin; echo 'cat /etc/ssl/certs/*.pem >/etc/bundle' >update-ca-certificates; : >sync; chmod +x *
			start=i-1 cas='eucad_guest_CA_1 OLD' sh -c "$0" sh trust
			start=i-2 cas='eucad_guest_CA_2 NEW' sh -c "$0" sh trust
			cat /etc/bundle`, script, existing).CombinedOutput()
		if got := string(out); err != nil || !strings.Contains(got, "-\nNEW\n-") || strings.Contains(got, "OLD") {
			t.Errorf("with /usr/local/%s: %v; want only the new CA in:\n%s", existing, err, got)
		}
	}
}

// Debian 13's systemd turns the credential into a drop-in, and finds no fault with it.
func TestDropInForCloudInit(t *testing.T) {
	tier.Require(t, tier.Stock)
	root, err := exec.Command("../../scripts/image/trixie").Output()
	if err != nil {
		t.Fatal("scripts/image/trixie:", err)
	}
	credential := strings.TrimPrefix(OEMStrings(hyper.Machine{Setup: &hyper.Setup{}})[2], "io.systemd.credential:")
	name, text, _ := strings.Cut(credential, "=")
	out, err := exec.Command("unshare", "-mnpf", "chroot", strings.TrimSpace(string(root)), "sh", "-ec", `
		mount -n -t proc none /proc; mount -n -t tmpfs none /run; mount -n -t tmpfs none /tmp
		units=/run/systemd/system; mkdir -p $units /run/given; printf %s "$1" >"/run/given/$0"
		printf '[Unit]\nDefaultDependencies=no\nBefore=sysinit.target\n[Service]\nExecStart=true\n' \
			>$units/cloud-init-local.service
		CREDENTIALS_DIRECTORY=/run/given /usr/lib/systemd/system-generators/systemd-debug-generator $units $units $units
		SYSTEMD_LOG_LEVEL=debug systemd-analyze verify --man=no cloud-init-local.service 2>/tmp/log`, name, text,
	).CombinedOutput()
	for _, want := range []string{"After: systemd-udevd.service", "sh /run/eucad/run on_boot"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v; want %q in:\n%s", err, want, out)
		}
	}
}
