package command

import (
	"fmt"
	"net/netip"
	"strings"
	"unicode"

	"github.com/urfave/cli/v3"

	"eucad/roles/config"
	"eucad/store/base/textfile"
)

func isDNSName(name string) bool {
	foreign := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '-' && r != '_' }
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, foreign) {
			return false
		}
	}
	return len(name) <= 253
}

// checkNames refuses the settings that become part of DNS names, if they cannot. An existing cloud keeps its region,
// which is in every ARN and cannot change.
func checkNames(c *cli.Command) error {
	for _, flag := range [][2]string{{"domain", "cloud.example.edu"}, {"region", "us-east-1"}} {
		value := c.String(flag[0])
		if value != "" && !isDNSName(value) && (flag[0] != "region" || value != config.StoredRegion(c.String("dir"))) {
			return fmt.Errorf("--%s must be a name such as %s, without a scheme, port, spaces or quotes, not %q",
				flag[0], flag[1], value)
		}
	}
	return nil
}

// pastedSettings describes the settings that have stray characters. A file's name or a password can need them.
func pastedSettings(c *cli.Command) (all []string) {
	for _, f := range serveFlags() {
		if f, ok := f.(*cli.StringFlag); ok {
			if err := textfile.Diagnose(c.String(f.Name)); err != nil {
				all = append(all, "check --"+f.Name+": "+strings.TrimPrefix(err.Error(), "line 1, "))
			}
		}
	}
	return all
}

// parseNetwork reads a CIDR, or a single address.
func parseNetwork(text string) (netip.Prefix, error) {
	text = textfile.Trim(text)
	if a, err := netip.ParseAddr(text); err == nil {
		return a.Unmap().Prefix(a.Unmap().BitLen())
	}
	return netip.ParsePrefix(text)
}
