package e2e

import (
	"bytes"
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// shimOf2023 returns Debian's shim with only its signature under Microsoft's UEFI CA of 2023.
func shimOf2023(t *testing.T) []byte {
	shim, err := os.ReadFile("../../build/shim/usr/lib/shim/shimx64.efi.signed")
	if err != nil {
		tier.Missing(t, "scripts/test workloads unpacks shim-signed: %v", err)
	}
	le := binary.LittleEndian
	table := shim[le.Uint32(shim[0x3c:])+168:] // the offset and size of a PE32+ file's signatures
	start := le.Uint32(table)
	for rest := shim[start:]; len(rest) > 0; {
		size := (le.Uint32(rest) + 7) &^ 7
		if bytes.Contains(rest[:size], []byte("Microsoft UEFI CA 2023")) {
			le.PutUint32(table[4:], size)
			return slices.Concat(shim[:start], rest[:size])
		}
		rest = rest[size:]
	}
	t.Fatal("shim has no signature of 2023")
	return nil
}

func TestLoaderSignedIn2023(t *testing.T) {
	tier.Require(t, tier.Workloads)
	const shimRuns, packaged = "grubx64.efi", "/usr/share/OVMF/OVMF_VARS_4M.ms.fd" // shim looks for GRUB
	h := newHost(t)
	if err := os.WriteFile(h.Dir+"/shim", shimOf2023(t), 0o600); err != nil {
		t.Fatal(err)
	}
	disk := loaderDisk(&h.machine, h.Dir+"/shim")
	image := func(name, flag string) string {
		out := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", name, flag, disk)
		return out[strings.LastIndexByte(out, '\n')+1:]
	}
	bootLoader(&h.machine, image("new", "--secure-boot"), shimRuns)

	if _, err := h.try("grep", "-q", "UEFI CA 2023", packaged); err == nil {
		t.Skip("this OVMF has the CAs of 2023, so its keys need no update")
	}
	old := image("old", "--uefi-data="+packaged)
	bootLoader(&h.machine, old, loaderRefused)
	for _, want := range []string{"added Microsoft UEFI CA 2023", "is unchanged"} {
		out, _ := h.try(h.eucad, "doctor", "--cloud", "--dir", h.dir)
		if strings.Contains(out, old) == (want == "is unchanged") {
			t.Errorf("doctor must name %s until its update:\n%s", old, out)
		}
		if got := h.ok(h.eucad, "image", "update-keys", "--dir", h.dir, old); !strings.Contains(got, want) {
			t.Errorf("update-keys prints %q, want %q", got, want)
		}
	}
	bootLoader(&h.machine, old, shimRuns)
	for id, want := range map[string]string{"ami-0": "does not exist", image("plain", "--uefi"): "no Secure Boot keys"} {
		if got, err := h.try(h.eucad, "image", "update-keys", "--dir", h.dir, id); !strings.Contains(got, want) {
			t.Errorf("update-keys %s: %q, %v; want %q", id, got, err, want)
		}
	}
}
