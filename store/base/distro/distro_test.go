package distro

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const rocky = "NAME=\"Rocky Linux\"\nID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\n"

func bash(t *testing.T, osRelease, script string, args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "os-release")
	if err := os.WriteFile(path, []byte(osRelease), 0o600); err != nil {
		t.Fatal(err)
	}
	args = append([]string{"-euc", Script() + "os_release=$0\n" + script, path}, args...)
	out, err := exec.Command("bash", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func TestGoAndShellAgree(t *testing.T) {
	rows := slices.Sorted(maps.Keys(Families()[0].cells))
	for osRelease, advice := range map[string]string{
		"ID=debian":                       "Debian: run apt install ovmf",
		"ID_LIKE=debian\nID=ubuntu":       "Ubuntu: run apt install ovmf",
		"ID=pop\nID_LIKE='ubuntu debian'": "Ubuntu: run apt install ovmf",
		rocky:                             "Enterprise Linux: run dnf install edk2-ovmf",
		"ID=arch":                         "ovmf",
	} {
		f := identify(osRelease)
		if got := f.Get("name") + ": " + f.Install("firmware"); !strings.HasSuffix(got, advice) {
			t.Errorf("%q: got %q, want %q", osRelease, got, advice)
		}
		var words []string
		for _, row := range rows {
			words = append(words, strings.Fields(f.Get(row))...)
		}
		if got, want := bash(t, osRelease, `distro "$@"`, rows...), strings.Join(words, " "); got != want {
			t.Errorf("%q: the shell reads %q, and Go %q", osRelease, got, want)
		}
	}
}

func FuzzOSRelease(f *testing.F) {
	f.Add(rocky)
	f.Fuzz(func(t *testing.T, text string) {
		if identify(text).Get("format") == "" {
			t.Error("no family")
		}
	})
}

// TestEnterpriseLinux in scripts/e2e repeats the main cases with a real systemd.
func TestStartLibvirt(t *testing.T) {
	const script = `declare -A fake
		for unit in $1; do fake[${unit%=*}]=${unit#*=}; done
		on_xen() { [ -n "${fake[xen]-}" ]; }
		systemd_dir=${fake[systemd]-/}
		systemctl() {
			case $1 in
			is-active) echo "${fake[$2]-inactive}" ;;
			is-enabled) sed s/active/disabled/ <<<"${fake[$2]-not-found}" ;;
			*) echo "${*#-q}" ;;
			esac
		}
		start_libvirt enable`
	const modular = "virtqemud.socket=enabled virtsecretd.socket=enabled "
	for _, tt := range []struct{ name, system, units, want string }{
		{"new EL", rocky, modular + "libvirtd.socket=disabled", "start virtqemud.socket start virtsecretd.socket"},
		{"upgraded from EL 8", rocky, "virtqemud.socket=disabled libvirtd.socket=enabled", "start libvirtd.socket"},
		{"the other layout runs", rocky, modular + "libvirtd.service=active libvirtd.socket=enabled", ""},
		{"none enabled", rocky, "virtqemud.socket=disabled libvirtd.socket=disabled",
			"enable virtqemud.socket start virtqemud.socket"},
		{"both enabled", "ID=debian", modular + "libvirtd.socket=enabled", "start libvirtd.socket"},
		{"with --listen", "ID=debian", "libvirtd.socket=masked libvirtd.service=enabled", "start libvirtd.service"},
		{"systemd is not running", "ID=debian", "systemd=/absent libvirtd.socket=disabled", "enable libvirtd.socket"},
		{"Xen", "ID=fedora", "xen=yes virtqemud.socket=enabled virtxend.socket=enabled", "start virtxend.socket"},
	} {
		if got := bash(t, tt.system, script, tt.units); got != tt.want {
			t.Errorf("%s: ran %q, want %q", tt.name, got, tt.want)
		}
	}
}
