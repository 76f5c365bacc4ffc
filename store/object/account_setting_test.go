package object

import (
	"testing"
)

func TestAccountSettingsPersist(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, step := range [][2]string{{"a", "1"}, {"b", "2"}, {"a", "3"}, {"b", ""}} {
		r.must(r.s.SetAccountSetting(t.Context(), step[0], "block", step[1]))
	}
	for range 2 {
		if a, b := r.s.AccountSetting("a", "block"), r.s.AccountSetting("b", "block"); a != "3" || b != "" {
			t.Errorf(`settings = %q and %q, want "3" and ""`, a, b)
		}
		r.reopen()
	}
}
