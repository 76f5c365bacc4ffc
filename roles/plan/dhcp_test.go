package plan

import (
	"testing"

	"eucad/store/cloud"
)

func TestGuestsGetAllDomainNames(t *testing.T) {
	d := cloud.DhcpOptions{Options: []cloud.DhcpOption{{Key: cloud.DhcpDomain, Values: []string{"a.io b.io", "c.io"}}}}
	if got, want := newDHCP(d).Domain, "a.io b.io c.io"; got != want {
		t.Errorf("the domain names are %q, want %q", got, want)
	}
}
