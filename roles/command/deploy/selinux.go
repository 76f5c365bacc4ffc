package deploy

import (
	"cmp"
	"context"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"eucad/hyper/selinux"
	"eucad/roles/config"
	"eucad/store/base/distro"
)

const noSemodule = "SELinux is enforcing, and semodule is missing, so eucad cannot install the policy module that " +
	"guests need"

// RunsGuests reports whether the settings are those of a node with real guests.
func (c Conf) RunsGuests() bool {
	isNode := func(role string) bool { return slices.Contains([]string{"all", "node"}, strings.TrimSpace(role)) }
	roles := strings.Split(cmp.Or(c.Get(Variable("role")), "all"), ",")
	return slices.ContainsFunc(roles, isNode) && c.Get(Variable("hypervisor")) != "sim"
}

// installSELinux installs or renews the policy module, if these settings and this host need it.
func (c Conf) installSELinux(ctx context.Context) (changed bool, err error) {
	if err := c.checkSELinux(os.DirFS("/")); err != nil || !c.RunsGuests() {
		return false, err
	}
	changed, err = selinux.Install(ctx, cmp.Or(c.Get(Variable("dir")), config.Default().Dir))
	if err != nil && !selinux.Enforcing() {
		slog.Warn("guests will run only while SELinux is not enforcing", "err", err)
		return false, nil
	}
	return changed, err
}

// checkSELinux refuses a node that needs the policy module and cannot install it.
func (c Conf) checkSELinux(root fs.FS) error {
	has := func(path string) bool {
		_, err := fs.Stat(root, path[1:])
		return err == nil
	}
	mode, _ := fs.ReadFile(root, "sys/fs/selinux/enforce") // absent without SELinux
	if string(mode) == "1" && c.RunsGuests() && !has(selinux.Semodule) && !has(selinux.SitePolicyFile) {
		return problemf("", "%s; %s", noSemodule, distro.Install("selinux"))
	}
	return nil
}

// checkSELinux is the same check for another host; see facts in host.sh.
func (f facts) checkSELinux(t Target) error {
	if f["selinux"] == "1" && f["semodule"] == "" && t.has("node") && t.Settings["hypervisor"] != "sim" {
		family, _, _ := distro.Find(f["system"] + " " + f["like"])
		return problemf(family.Install("selinux"), noSemodule)
	}
	return nil
}
