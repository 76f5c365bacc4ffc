package command

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/roles/command/deploy"
	"eucad/store/base/textfile"
)

func TestRetiredFormsNameTheNewOnes(t *testing.T) {
	t.Setenv("EUCAD_DIR", t.TempDir())
	for line, want := range map[string]string{
		"--role all --regime head":        "use --public-routing",
		"setup --regime=head":             "use --public-routing",
		"--role all --sim-pool network":   "leave it out",
		"node room":                       "use eucad node capacity",
		"replay --warmup 1h":              "use --warm-up",
		"token create --zone a --life 2d": "use --ttl",
		"upgrade --back":                  "use --rollback",
	} {
		err := Run(t.Context(), strings.Fields("eucad "+line), io.Discard, Program{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
	_, err := deploy.ParseTargets([]textfile.Line{{Text: "h regime=head"}}, "role=cluster", isSetting)
	if !strings.Contains(fmt.Sprint(err), "use public-routing") {
		t.Errorf("install with regime=head: %v", err)
	}
}

func TestSetupByThePreviousInstaller(t *testing.T) {
	args := fromPreviousInstaller(strings.Fields("eucad setup --token /dev/stdin --regime=head --role=cluster"))
	conf, err := trySetup(t, deploy.Conf(freshConf()).With("EUCAD_DIR", t.TempDir()), args[1:]...)
	if got := conf.Get("EUCAD_PUBLIC_ROUTING"); err != nil || got != "head" {
		t.Errorf("got %q, %v; want head", got, err)
	}
}

func TestPackageRenamesRegime(t *testing.T) {
	script, err := os.ReadFile("../../scripts/package.d/postinstall")
	if err != nil {
		t.Fatal(err)
	}
	rename, _, found := strings.Cut(string(script), "# The module is renewed") // the rest manages the host's services
	if !found {
		t.Fatal("cannot find the end of the renaming")
	}
	path := filepath.Join(t.TempDir(), "eucad.conf")
	for was, want := range map[string]string{
		"A=b\nEUCAD_REGIME=head\n":                         "A=b\nEUCAD_PUBLIC_ROUTING=head\n",
		" EUCAD_REGIME =\"head\"\nEUCAD_PUBLIC_ROUTING=\n": "EUCAD_PUBLIC_ROUTING=\"head\"\n",
		"EUCAD_PUBLIC_ROUTING=head\nEUCAD_REGIME=\n":       "EUCAD_PUBLIC_ROUTING=head\nEUCAD_REGIME=\n",
		"#EUCAD_REGIME=edge\n":                             "#EUCAD_REGIME=edge\n",
	} {
		if err := os.WriteFile(path, []byte(was), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("sh", "-c", strings.ReplaceAll(rename, deploy.ConfFile, path)).CombinedOutput()
		if got, _ := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%q became %q, want %q: %v %s", was, got, want, err, out)
		}
	}
}
