package host

import (
	"errors"
	"syscall"

	"eucad/api/admin"
)

// sandboxFinding explains the result of disk.CheckLandlock.
func sandboxFinding(err error) admin.Finding {
	if err == nil {
		return admin.Finding{OK: true, What: "Landlock confines the conversion of disk images"}
	}
	f := admin.Finding{OK: true, Note: true, Fix: "upgrade to a kernel with CONFIG_SECURITY_LANDLOCK",
		What: "Landlock is unavailable (" + err.Error() + "): a disk image that exploits qemu-img could read the " +
			"files that all users of this host can"}
	if errors.Is(err, syscall.EOPNOTSUPP) { // it is built in, but disabled
		f.Fix = "add landlock to the kernel's lsm= parameter, and reboot"
	}
	return f
}
