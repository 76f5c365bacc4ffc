package cloud

import (
	"strings"
	"testing"
)

func TestImportNamesLostFirmwareSettings(t *testing.T) {
	for _, m := range []Image{{}, {TPM: true}, {UEFIData: []byte("keys")}} {
		notice := m.UseImport(Imported{UEFI: true, SecureBoot: true, TPM: true}, HardwareChoice{}, false)
		if strings.Contains(notice, "--tpm") == m.TPM || strings.Contains(notice, "--secure-boot") == m.SecureBoot() ||
			!strings.Contains(notice, "were not imported") {
			t.Errorf("with TPM %v and Secure Boot %v, the notice is %q", m.TPM, m.SecureBoot(), notice)
		}
	}
}
