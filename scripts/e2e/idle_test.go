package e2e

import (
	"os"
	"path/filepath"
)

// powerButtonLoop is a boot sector for q35 that idles, at no cost, and powers off when the power button is pressed.
const powerButtonLoop = "" +
	"\xba\x02\x06\xb8\x00\x01\xef" + // out 0x602, 0x100: enable the button in ACPI's PM1_EN
	"\xfb" + // sti
	"\xf4\xba\x00\x06\xed" + // wait: hlt; in ax, 0x600: read PM1_STS
	"\xf6\xc4\x01\x74\xf5" + // test ah, 1; jz wait
	"\xba\x04\x06\xb8\x00\x20\xef" + // out 0x604, 0x2000: set SLP_EN in PM1_CNT
	"\xf4\xeb\xfd" // hlt for ever

// idleDisk returns a disk image for instances that nobody logs in to. It saves the CPU time of booting Linux.
func (h *host) idleDisk() string {
	h.t.Helper()
	return h.idleDiskIn(h.Dir)
}

func (m *machine) idleDiskIn(dir string) string {
	m.t.Helper()
	file, raw := filepath.Join(dir, "idle.qcow2"), make([]byte, 1<<20)
	copy(raw, powerButtonLoop)
	copy(raw[510:], "\x55\xaa")
	if err := os.WriteFile(file+".raw", raw, 0o600); err != nil {
		m.t.Fatal(err)
	}
	m.ok("qemu-img", "convert", "-q", "-f", "raw", "-O", "qcow2", file+".raw", file)
	return file
}

// idleImage imports idleDisk as a public image.
func (h *host) idleImage() string {
	h.t.Helper()
	return h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "idle", "--public", h.idleDisk())
}
