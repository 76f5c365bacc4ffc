package uefi

import (
	"bytes"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

func TestRenewCAs(t *testing.T) {
	keys, err := VendorKeys()
	if err != nil {
		tier.Missing(t, "%v", err)
	}
	// only returns the vendor's keys whose names contain a word, and those names.
	only := func(word string) (vars []Variable, names []string) {
		for _, v := range keys {
			kept := Variable{Name: v.Name, GUID: v.GUID}
			for _, c := range v.Certificates() {
				if x, err := x509.ParseCertificate(c.DER); err == nil && strings.Contains(x.Subject.CommonName, word) {
					kept.add(c)
					names = append(names, v.Name+": "+x.Subject.CommonName)
				}
			}
			vars = append(vars, kept)
		}
		return vars, slices.Sorted(slices.Values(names))
	}
	want := []string{"KEK: Microsoft Corporation KEK 2K CA 2023", "db: Microsoft Option ROM UEFI CA 2023",
		"db: Microsoft UEFI CA 2023", "db: Windows UEFI CA 2023"}
	if _, got := only("CA 2023"); !slices.Equal(got, want) {
		t.Errorf("the vendor's keys have %q, want %q", got, want)
	}
	for word, want := range map[string]int{"2011": 4, "Windows Production": 1, "Debian": 0, "": 0} {
		vars, _ := only(word)
		if added, again := RenewCAs(vars), RenewCAs(vars); len(added) != want || again != nil {
			t.Errorf("keys with %q get %q and then %q, want %d CAs once", word, added, again, want)
		}
	}
}

func FuzzCertificates(f *testing.F) {
	var v Variable
	v.add(Certificate{DER: []byte("first")})
	f.Add(v.Data)
	f.Add(v.Data[:len(v.Data)-1])
	f.Add(slices.Concat(x509List[:], appendSizes(nil, listHeaderSize+4, 0, 0, 0)))
	f.Fuzz(func(t *testing.T, data []byte) {
		v, der := Variable{Data: data}, []byte("added")
		before := len(v.Certificates())
		v.add(Certificate{DER: der})
		if got := v.Certificates(); before > 0 && (len(got) != before+1 || !bytes.Equal(got[before].DER, der)) {
			t.Errorf("after an addition to %d certificates: %q", before, got)
		}
	})
}
