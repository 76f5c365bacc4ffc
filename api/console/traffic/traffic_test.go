package traffic

import "testing"

// The edit form shows a rule's ports as text, so saving it unchanged must not change the rule.
func FuzzPorts(f *testing.F) {
	for _, text := range []string{"22", "8000 - 8080", "ALL", "3/4", "0/0", "3/3", "-1", "1-2-3", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, protocol := range []string{"tcp", "icmp"} {
			want, ok := parsePorts(protocol, text)
			if got, again := parsePorts(protocol, want.ports()); ok && (!again || got != want) {
				t.Errorf("%s %q is %#v, but its text %q is %#v", protocol, text, want, want.ports(), got)
			}
		}
	})
}
