package check

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"eucad/store/base/distro"
)

const distroTable = "store/base/distro/table.txt"

func repoFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// distroNames matches the table's packages, users and paths that differ between families, and commands for libvirt.
func distroNames(t *testing.T) string {
	_, rows, _ := strings.Cut(repoFile(t, distroTable), "# Users and paths")
	everywhere := []string{"qemu", "qemu-img", "iptables", "ipxe", "slurm", "golang", "snponly.efi"} // with other meanings
	var names []string
	for _, row := range regexp.MustCompile(`(?m)^[a-z-]+`).FindAllString(rows, -1) {
		for _, f := range distro.Families() {
			for name := range strings.FieldsSeq(f.Get(row)) {
				lacks := func(o distro.Family) bool { return !slices.Contains(strings.Fields(o.Get(row)), name) }
				if slices.ContainsFunc(distro.Families(), lacks) && !slices.Contains(everywhere, name) {
					names = append(names, regexp.QuoteMeta(name))
				}
			}
		}
	}
	return `[^\w/-](` + strings.Join(names, "|") + `)[^\w/-]|(systemctl[a-z -]*|restart) (libvirtd|virt[a-z]+d)\b`
}

func TestOnlyTheTableNamesPackages(t *testing.T) {
	t.Parallel()
	advice := regexp.MustCompile(distroNames(t) + `|\b(apt|apt-get|dnf|yum) (-\S+ )*install|install the package |sudo -E`)
	uses := regexp.MustCompile(`distro\.(?:Install|Host\(\)\.Get)\("([^"]+)"|lookForTool\(say, .*"([^"]+)"\)`)
	sources(t, func(_ fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".gen.go") || strings.Contains(name, "test/") {
			return
		}
		text := repoFile(t, name)
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(text)), []byte(text), nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if kind == token.STRING && advice.MatchString(literal) {
				t.Errorf("%s: %q is wrong on some distributions: use %s", name, advice.FindString(literal), distroTable)
			}
		}
		if strings.Contains(text, "distro.") {
			for _, m := range uses.FindAllStringSubmatch(text, -1) {
				if distro.Families()[0].Get(m[1]+m[2]) == "" {
					t.Errorf("%s: %s has no row %q", name, distroTable, m[1]+m[2])
				}
			}
		}
	})
	for _, name := range []string{"scripts/up", "roles/command/deploy/host.sh"} {
		if found := regexp.MustCompile(distroNames(t)).FindString(repoFile(t, name)); found != "" {
			t.Errorf("%s: %q is wrong on some distributions: use %s", name, found, distroTable)
		}
	}
}

func TestPackagesAndAnsibleAgreeWithTheTable(t *testing.T) {
	t.Parallel()
	var nfpm struct {
		Scripts   map[string]string
		Overrides map[string]map[string][]string
	}
	var ansible map[string]map[string][]string
	const role = "scripts/ansible/roles/eucad/"
	for name, to := range map[string]any{"scripts/package.d/nfpm.yaml": &nfpm, role + "vars/main.yml": &ansible} {
		if err := yaml.Unmarshal([]byte(repoFile(t, name)), to); err != nil {
			t.Fatal(err)
		}
	}
	firstChoice := regexp.MustCompile(`[\w-]+`)
	for _, f := range distro.Families() {
		format := f.Get("format")
		for list, entries := range map[string][]string{
			"depends": nfpm.Overrides[format]["depends"], "recommends": nfpm.Overrides[format]["recommends"],
			"extras": ansible["eucad_extras"][format], "xen-extras": ansible["eucad_xen_extras"][format],
		} {
			var got, want []string
			for _, entry := range entries {
				got = append(got, firstChoice.FindString(entry))
			}
			for row := range strings.FieldsSeq(f.Get(list)) {
				want = append(want, strings.Fields(f.Get(row))...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s, %s: nfpm.yaml or Ansible has %q, but %s has %q", f.Get("name"), list, got, distroTable, want)
			}
		}
		for layout := range strings.FieldsSeq(f.Get("layouts")) {
			daemon := strings.Fields(f.Get(layout))[0] + ".service"
			for _, unit := range []string{"eucad.service", "eucad-guests.service"} {
				if !regexp.MustCompile(`\nAfter=.*` + daemon).MatchString(repoFile(t, "scripts/package.d/"+unit)) {
					t.Errorf("%s is not ordered after %s", unit, daemon)
				}
			}
		}
	}
	own := regexp.MustCompile(distroNames(t) + `|libvirtd|virt[a-z]+d\.`)
	if found := own.FindString(repoFile(t, role+"tasks/main.yml")); found != "" {
		t.Errorf("Ansible's tasks name %q: packages belong in its vars, and eucad setup starts libvirt", found)
	}
	if got := strings.Join(slices.Sorted(maps.Keys(nfpm.Scripts)), " "); got != "postinstall postremove preremove" {
		t.Errorf("the packages have the scripts %s: make roles/command/deploy keep them all when it rebuilds one", got)
	}
}
