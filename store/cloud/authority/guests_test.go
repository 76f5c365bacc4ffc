package authority

import (
	"testing"
	"testing/cryptotest"
)

// One in 256 of the serial numbers that x509 chooses is shorter than the others.
func TestGuestCAsHaveOneLayout(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	sizes := map[int]int{}
	for range 1000 {
		ca, err := NewGuests()
		if err != nil {
			t.Fatal(err)
		}
		sizes[len(ca.Signer.Cert.RawTBSCertificate)]++
	}
	if len(sizes) != 1 {
		t.Errorf("certificates by the size of their signed part: %v, want one size", sizes)
	}
}
