package host

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/linux"
	"eucad/store/base/lazy"
)

// Up to 0.11.0, eucad could turn the global forwarding sysctls on, which makes the host a router. They stay on until
// it reboots, so the first start has to tell them from the site's own.

var (
	setsIPv4Forwarding = lazy.Regexp(`(?m)^\s*-?net[./]ipv4[./](ip_forward|conf[./]all[./]forwarding)\s*=\s*1\b`)
	setsIPv6Forwarding = lazy.Regexp(`(?m)^\s*-?net[./]ipv6[./]conf[./]all[./]forwarding\s*=\s*1\b`)
)

// unrecordedForwarding returns the IP versions whose forwarding an earlier release may have turned on without a record.
// root is the host's file system, and dir its state directory.
func (s sharing) unrecordedForwarding(root fs.FS, dir string) linux.Families {
	if !s.Upgraded || savedBeforeBoot(dir) { // a release that saves the file records its sysctls
		return linux.Families{}
	}
	var settings []byte
	for _, pattern := range []string{"etc/sysctl.conf", "etc/sysctl.d/*.conf", "run/sysctl.d/*.conf",
		"usr/lib/sysctl.d/*.conf", "usr/local/lib/sysctl.d/*.conf"} {
		names, _ := fs.Glob(root, pattern)
		for _, name := range names {
			text, _ := fs.ReadFile(root, name)
			settings = append(append(settings, text...), '\n')
		}
	}
	return linux.Families{IPv4: !setsIPv4Forwarding().Match(settings), IPv6: !setsIPv6Forwarding().Match(settings)}
}

func savedBeforeBoot(dir string) bool {
	var system unix.Sysinfo_t
	info, err := os.Stat(filepath.Join(dir, sharingFile))
	return err == nil && unix.Sysinfo(&system) == nil &&
		time.Since(info.ModTime()) > time.Duration(system.Uptime+1)*time.Second
}
