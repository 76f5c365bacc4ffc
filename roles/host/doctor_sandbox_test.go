package host

import (
	"strings"
	"syscall"
	"testing"
)

func TestDoctorReportsMissingLandlock(t *testing.T) {
	t.Parallel()
	for err, fix := range map[error]string{nil: "", syscall.ENOSYS: "upgrade", syscall.EOPNOTSUPP: "lsm="} {
		if f := sandboxFinding(err); !f.OK || f.Note != (err != nil) || !strings.Contains(f.Fix, fix) {
			t.Errorf("%v: %+v, want the fix %q", err, f, fix)
		}
	}
}
