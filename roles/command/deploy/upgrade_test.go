package deploy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"eucad/api/admin"
)

// The last host's problem must stop an upgrade before the first host changes.
func TestUpgradePreparesAllHostsFirst(t *testing.T) {
	t.Parallel()
	d := &Deployment{Tell: func(Progress) {}, SSH: `sh -c 'printf "%s\n" active=yes free=9999'`}
	c := admin.Cloud{Terms: admin.Terms{Version: "0.10.0"}}
	err := d.roll(t.Context(), c, [][]admin.Host{{{Name: "first"}}, {{Name: "last"}}}, change{
		due:     func(admin.Host) bool { return true },
		version: func(facts) (string, error) { return "0.11.0", nil },
		prepare: func(j *job) error { return map[string]error{"last": errors.New("no mirror")}[j.Host] },
		record:  func() error { return errors.New("the previous upgrade is forgotten") },
		do:      func(*job) error { return errors.New("changed") },
	})
	if got, want := fmt.Sprint(err), "1 of 2 hosts failed; nothing was changed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

const someRPM = "Welcome!\nrpm contents\n3 33261 0 1:/usr/bin/a b:c\nx\ny5 0 0 0:VERSION\n1.2.3"

func TestRPMContents(t *testing.T) {
	t.Parallel()
	tags, files, err := rpmContents(someRPM).split()
	if err != nil || tags["VERSION"] != "1.2.3" || files[0].Name != "/usr/bin/a b:c" || string(files[0].Body) != "x\ny" {
		t.Errorf("got %v, %+v, %v", tags, files, err)
	}
	for n := range len(someRPM) {
		if _, _, err := rpmContents(someRPM[:n]).split(); err == nil {
			t.Errorf("accepted the truncated %q", someRPM[:n])
		}
	}
}

func FuzzRPMContents(f *testing.F) {
	f.Add(someRPM)
	f.Fuzz(func(t *testing.T, text string) {
		if rpm, err := rpmContents(text).parse(); err == nil && !strings.Contains(text, "VERSION\n"+rpm.Version) {
			t.Errorf("version = %q", rpm.Version)
		}
	})
}
