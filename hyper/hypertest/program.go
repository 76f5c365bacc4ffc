package hypertest

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"eucad/scripts/tier"
)

// RunProgram runs a static program as the first process of an emulated machine without a network
// card, and returns its console output. The modules, named as "fs/nfs/nfs", are in /mod, where they
// sort in the given order. cmdline is added to the kernel's command line. The test is skipped where
// there is no kernel or QEMU.
func RunProgram(t testing.TB, program, cmdline string, modules ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	root, release, err := kernelTree(filepath.Join(cache, "eucad-hypertest"))
	if err == nil {
		_, err = exec.LookPath("qemu-system-x86_64")
	}
	if err != nil {
		tier.Missing(t, "no test machine: %v", err)
	}
	var c cpio
	for _, dir := range []string{"proc", "tmp", "mod"} {
		c.add(dir, fs.ModeDir|0o755, nil)
	}
	b, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	c.add("init", 0o755, b)
	if err := c.addModules(root, release, modules); err != nil {
		t.Fatal(err)
	}
	initrd := filepath.Join(t.TempDir(), "initrd")
	if err := os.WriteFile(initrd, c.bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	// The kernel panics when the program exits, which ends QEMU.
	out, err := exec.CommandContext(t.Context(), "qemu-system-x86_64", "-accel", "tcg", "-cpu", "max", "-m", "512",
		"-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot", "-initrd", initrd,
		"-kernel", filepath.Join(root, "boot", "vmlinuz-"+release),
		"-append", "console=ttyS0 quiet panic=-1 mitigations=off tsc=unstable "+cmdline).CombinedOutput()
	if err != nil {
		t.Fatalf("QEMU: %v\n%s", err, out)
	}
	return string(out)
}
