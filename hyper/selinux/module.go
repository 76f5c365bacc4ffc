package selinux

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"eucad/store/base/distro"
	"eucad/store/base/lazy"
)

//go:embed eucad.cil
var policy string

const (
	// Semodule is the program that installs modules.
	Semodule = "/usr/sbin/semodule"

	moduleFile = "/etc/selinux/eucad.cil"
)

var enabledAtBoot = lazy.Regexp(`(?im)^\s*SELINUX=(enforcing|permissive)`)

// module returns the module for a state directory, and a type that only this text declares. Asking the kernel for
// that type shows what is loaded, which the policy store does not.
func module(dir string) (text, version string) {
	text = strings.ReplaceAll(policy, "@DIR@", quote(resolve(dir)))
	sum := sha256.Sum256([]byte(text))
	version = fmt.Sprintf("eucad_version_%x_t", sum[:6])
	return text + "\n(type " + version + ")\n", version
}

// resolve returns the absolute path without symbolic links that a file has, or will have.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// quote returns a regular expression for a path. File contexts allow no spaces or quotes, and only ASCII.
func quote(path string) string {
	var out []byte
	for _, c := range []byte(path) {
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '/' || c == '_' || c == '-' {
			out = append(out, c)
		} else {
			out = fmt.Appendf(out, `[\x%02x]`, c) // libselinux warns of such an escape outside brackets
		}
	}
	return string(out)
}

// Install installs or renews the module for a state directory, unless the host needs none or has it. In an
// installer's chroot, it takes effect at the first boot.
func Install(ctx context.Context, dir string) (changed bool, err error) {
	s := Inspect(dir)
	text, _ := module(dir)
	wanted := s.Enabled || enabledAtBoot.MatchString(read("/etc/selinux/config"))
	current := stored() && (s.Current || !s.Enabled && read(moduleFile)+"\n" == text)
	if !wanted || current || s.SitePolicy {
		return false, nil
	}
	err = os.WriteFile(moduleFile, []byte(text), 0o644)
	if err == nil && s.Enabled { // semodule is confined, and can map few types besides that of packaged modules
		_, err = Apply(Label{moduleFile, "usr_t", Everyone})
	}
	if err == nil {
		err = semodule(ctx, "--install", moduleFile)
	}
	if err != nil {
		os.Remove(moduleFile)
		return false, fmt.Errorf("install eucad's SELinux module: %w", err)
	}
	return true, nil
}

// Remove removes the module. It leaves a site's own module of the same name.
func Remove(ctx context.Context) error {
	if stored() && (Loaded() || exists(moduleFile)) {
		if err := semodule(ctx, "--remove", "eucad"); err != nil {
			return fmt.Errorf("remove eucad's SELinux module: %w", err)
		}
	}
	if !exists(moduleFile) {
		return nil
	}
	return os.Remove(moduleFile)
}

// stored reports whether the policy store has a module named eucad.
func stored() bool {
	found, _ := filepath.Glob("/var/lib/selinux/*/active/modules/400/eucad")
	return len(found) > 0
}

func semodule(ctx context.Context, args ...string) error {
	if !exists(Semodule) {
		return fmt.Errorf("%s is missing: %s", Semodule, distro.Install("selinux"))
	}
	if !hasPolicy() {
		args = append(args, "--noreload")
	}
	if out, err := exec.CommandContext(ctx, Semodule, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("semodule: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}
