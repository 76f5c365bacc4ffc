package deploy

import (
	"io/fs"
	"slices"
	"strings"

	"eucad/api/admin"
)

// selinuxMarker is a file by which an operator says that the host's policy suits eucad.
const selinuxMarker = "etc/eucad/selinux-policy-installed"

var selinuxProblem = admin.Finding{
	What: "SELinux is enforcing, and its stock policy keeps QEMU from eucad's volume sockets and virtlogd from " +
		"eucad's console logs, so no guest would start",
	Fix: "run setenforce 0 and set SELINUX=permissive in /etc/selinux/config; or install a policy of your own and " +
		"create the file /" + selinuxMarker,
}

// CheckSELinux reports whether guests can start under the SELinux mode of the host whose
// root directory is given.
func CheckSELinux(root fs.FS) admin.Finding {
	mode, _ := fs.ReadFile(root, "sys/fs/selinux/enforce") // absent without SELinux
	if strings.TrimSpace(string(mode)) != "1" {
		return admin.Finding{OK: true, What: "SELinux is not enforcing"}
	}
	if _, err := fs.Stat(root, selinuxMarker); err == nil {
		return admin.Finding{OK: true, What: "SELinux is enforcing with the site's own policy"}
	}
	return selinuxProblem
}

// checkSELinux refuses settings that would run guests under the stock SELinux policy.
func (c Conf) checkSELinux(root fs.FS) error {
	roles := strings.Split(c.Get(Variable("role")), ",")
	runsGuests := slices.Contains(roles, "all") || slices.Contains(roles, "node")
	if f := CheckSELinux(root); !f.OK && runsGuests && c.Get(Variable("hypervisor")) != "sim" {
		return problemf("", "%s; %s", f.What, f.Fix)
	}
	return nil
}

// checkSELinux is CheckSELinux for another host; see facts in host.sh.
func (f facts) checkSELinux(t Target) error {
	if f["selinux"] == "1" && t.has("node") && t.Settings["hypervisor"] != "sim" {
		return new(problem(selinuxProblem))
	}
	return nil
}
