// Package size reads and writes numbers of bytes for people. All units are binary, as in Slurm and systemd.
package size

import (
	"strings"

	"github.com/docker/go-units"
)

// Text returns a size such as 512 MiB or 1.5 GiB.
func Text[N int64 | float64](bytes N) string {
	return units.CustomSize("%.4g %s", float64(bytes), 1024, []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"})
}

// ParseMiB reads a size such as 512M or 1.5 GiB, from 1 MiB to 1 PiB. It needs a unit, because 96 could mean anything.
func ParseMiB(text string) (mib float64, ok bool) {
	n, err := units.RAMInBytes(text)
	return float64(n) / units.MiB, err == nil && n >= units.MiB && n <= units.PiB && strings.ContainsAny(text, "MGTmgt")
}
