// Package guestsetup gives a stock guest a CA, EBS's device names and network hot plug, with no change to its image or
// user data. cloud-init's EC2 data source reads no vendor data, so they come as systemd credentials in SMBIOS.
//
// The credential tmpfiles.extra writes udev rules to /run, and those call guest.sh, which is the second credential. The
// rules must exist before udev starts, or /etc/fstab could not name /dev/sdf. The only pass of systemd-tmpfiles that is
// early enough ignores paths outside /dev, so the files are written through a link there.
package guestsetup

import (
	"bytes"
	"compress/gzip"
	"crypto/x509"
	_ "embed"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/hyper"
)

// maxBytes limits all strings together: systemd reads their SMBIOS structure in one call, which returns one page.
const maxBytes = 4080

//go:embed guest.sh
var script string

var rules = []string{
	`KERNEL=="[sv]da", ACTION=="add", RUN+="/bin/sh /run/eucad/run on_boot"`, // udev starts with disks
	`KERNEL=="vd*", ENV{ID_SERIAL}=="vol*", PROGRAM="/bin/sh /run/eucad/run on_disk %%n", SYMLINK+="%%c"`,
	`DEVPATH=="*/virtio*/net/*", SUBSYSTEM=="net", ACTION=="add|remove", RUN+="/bin/sh /run/eucad/run on_nic"`,
}

// tmpfiles copies the script, because udev's sandbox hides the credentials.
var tmpfiles = `L /dev/.run - - - - /run
C /dev/.run/eucad/sh.gz - - - - /run/credentials/@system/eucad
f /dev/.run/eucad/run - - - - eval "$(gzip -dc /run/eucad/sh.gz)"
f /dev/.run/udev/rules.d/70-eucad.rules - - - - ` + strings.Join(rules, `\n`) + `\n` + "\n"

// dropIn has cloud-init's first stage queue the installation of the CA, which its later stages then wait for. udev may
// get to that only after they have begun. systemd reads drop-ins from credentials since version 256.
const dropIn = "[Unit]\nAfter=systemd-udevd.service\n[Service]\nExecStartPre=-sh /run/eucad/run on_boot"

// OEMStrings returns the SMBIOS OEM strings for a machine that has a Setup. The guest asks the metadata service for the
// names of any volumes that do not fit.
func OEMStrings(m hyper.Machine) []string {
	first := "io.systemd.credential:tmpfiles.extra=" + tmpfiles // as text, which is shorter
	third := "io.systemd.credential:systemd.unit-dropin.cloud-init-local.service=" + dropIn
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
	for volumes := m.Setup.VolumeNames; ; volumes = volumes[:len(volumes)-1] {
		packed.Reset()
		w.Reset(&packed)
		fmt.Fprintf(w, "start=%s-%d\ncas=%s\nvolumes=%s\n%s", m.ID, m.Boot, quote(certificates(m.Setup.CA)), quote(volumes),
			minify(script))
		w.Close() // a buffer does not fail
		second := "io.systemd.credential.binary:eucad=" + base64.StdEncoding.EncodeToString(packed.Bytes())
		if len(first)+len(second)+len(third) <= maxBytes || len(volumes) == 0 {
			return []string{first, second, third}
		}
	}
}

// certificates returns a line for each certificate, with a file name and its DER in base64. EC2 Instance Connect's
// scripts look for a file with the CA's common name.
func certificates(text string) (lines []string) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			lines = append(lines, strings.ReplaceAll(c.Subject.CommonName, " ", "_")+" "+
				base64.StdEncoding.EncodeToString(c.Raw))
		}
	}
	return lines
}

// quote returns lines as one word of the shell.
func quote(lines []string) string { return shellescape.Quote(strings.Join(lines, "\n")) }

// minify drops a script's comment lines and indentation.
func minify(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}
