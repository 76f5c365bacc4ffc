package hypertest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// addModules adds kernel modules as mod/NN.ko, in order. Debian 13 keeps them in /usr, compresses them, and has some
// built in.
func (c *cpio) addModules(root, release string, modules []string) error {
	dir := filepath.Join(root, "lib/modules", release)
	if _, err := os.Stat(dir); err != nil {
		dir = filepath.Join(root, "usr/lib/modules", release)
	}
	builtIn, err := os.ReadFile(filepath.Join(dir, "modules.builtin"))
	if err != nil {
		return err
	}
	for i, m := range modules {
		name := "kernel/" + m + ".ko"
		if bytes.Contains(builtIn, []byte(name)) {
			continue
		}
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			b, err = exec.Command("busybox", "xzcat", filepath.Join(dir, name+".xz")).Output()
		}
		if err != nil {
			return fmt.Errorf("read the module %s of Linux %s: %w", m, release, err)
		}
		c.add(fmt.Sprintf("mod/%02d.ko", i), 0o755, b)
	}
	return nil
}
