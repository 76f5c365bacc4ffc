package testguest

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/klauspost/compress/zstd"
)

// moduleFile returns an ELF file whose only section is .modinfo, which also holds the section's name.
func moduleFile(depends string) []byte {
	info := "\x00.modinfo\x00depends=" + depends + "\x00"
	var b bytes.Buffer
	binary.Write(&b, binary.LittleEndian, elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Version: 1,
		Shoff: 64, Shentsize: 64, Shnum: 2, Shstrndx: 1})
	binary.Write(&b, binary.LittleEndian,
		[]elf.Section64{{}, {Name: 1, Type: uint32(elf.SHT_STRTAB), Off: 3 * 64, Size: uint64(len(info))}})
	return append(b.Bytes(), info...)
}

func TestKernelLayouts(t *testing.T) {
	z, _ := zstd.NewWriter(nil)
	defer z.Close()
	builtIn := []byte("kernel/drivers/virtio/virtio_pci.ko\nkernel/drivers/block/virtio_blk.ko\n")
	for want, files := range map[string]fstest.MapFS{
		"failover net-failover virtio_net": { // an unpacked RPM
			"usr/lib/modules/5/vmlinuz":             {},
			"usr/lib/modules/5/modules.builtin":     {Data: builtIn},
			"usr/lib/modules/5/a/virtio_net.ko.zst": {Data: z.EncodeAll(moduleFile("net-failover,failover"), nil)},
			"usr/lib/modules/5/b/net_failover.ko":   {Data: moduleFile("failover")},
			"usr/lib/modules/5/b/failover.ko":       {Data: moduleFile("")},
			"usr/lib/modules/6/of-a-removed-kernel": {},
		},
		"lacks the driver virtio_net": {"boot/vmlinuz-6": {}, "lib/modules/6/modules.builtin": {Data: builtIn}},
		"read the kernel module": {"boot/vmlinuz-6": {}, "lib/modules/6/modules.builtin": {Data: builtIn},
			"lib/modules/6/virtio_net.ko": {Data: []byte("damaged")}},
		"no Linux kernel": {"boot/vmlinuz-6": {}},
	} {
		root := t.TempDir()
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		var drivers []module
		k, err := FindKernel(root)
		if err == nil {
			drivers, err = k.drivers(t.Context())
		}
		var names []string
		for _, m := range drivers {
			if names = append(names, m.name); !bytes.HasPrefix(m.content, []byte(elf.ELFMAG)) {
				t.Errorf("%s is still compressed", m.name)
			}
		}
		if strings.Join(names, " ") != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v and %v, want %s", names, err, want)
		}
	}
}
