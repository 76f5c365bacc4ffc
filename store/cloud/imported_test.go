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

func TestImportWarnsOfMissingVirtio(t *testing.T) {
	for choice, want := range map[HardwareChoice]bool{
		{}: true, {Platform: "windows"}: false, {Profile: "emulated"}: false, {Profile: "virtio"}: false,
	} {
		notice := new(Image).UseImport(Imported{NoVirtio: true}, choice, false)
		if strings.Contains(notice, "--no-hostonly") != want || strings.Contains(notice, "--hardware emulated") != want {
			t.Errorf("with %+v, the notice is %q", choice, notice)
		}
	}
}
