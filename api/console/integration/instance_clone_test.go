package integration

import (
	"path"
	"strings"
	"testing"
)

func TestCloneOfPrivateInstanceIsPrivate(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	for choice, want := range map[string]bool{"No": false, "Yes": true} {
		home := b.Get("/instances/launch").Fill("Key pair", "None").Fill("Public IP address", choice).Press("Launch").URL
		s.await(path.Base(home), "running")
		clone := b.Get(home).Click("Launch more like this").Fill("Key pair", "None").Press("Launch")
		if got := strings.Contains(s.await(path.Base(clone.URL), "running").Body, "<ipAddress>"); got != want {
			t.Errorf("the clone has a public address: %t, want %t", got, want)
		}
	}
}
