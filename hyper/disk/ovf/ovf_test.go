package ovf

import (
	"cmp"
	_ "embed"
	"fmt"
	"strings"
	"testing"
)

var (
	//go:embed testdata/vmware.ovf
	vmware string
	//go:embed testdata/virtualbox.ovf
	virtualBox string
)

func TestParse(t *testing.T) {
	t.Parallel()
	with := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	const end, plain = "</VirtualSystem>", "[system.vmdk data.vmdk] [] UEFI=false Windows=false"
	for name, tt := range map[string]struct{ text, want string }{
		"VMware":     {vmware, "[system.vmdk 3145728 logs.vmdk] [büro.nvram] UEFI=true Windows=true"},
		"VirtualBox": {virtualBox, plain},
		"VirtualBox with Windows": {with(virtualBox, "Debian", "Windows11", "<Firmware", `<Firmware type="EFI64"`),
			"UEFI=true Windows=true"},
		"Darwin on BIOS": {with(vmware, "windows2019srv", "darwin", "efi", "bios"), "UEFI=false Windows=false"},
		"a boot order": {with(vmware, end, `<vmw:BootOrderSection vmw:instanceId="5"/>`+end),
			"[logs.vmdk system.vmdk 3145728]"},
		"a vApp of one": {with(virtualBox, "<VirtualSystem ", "<VirtualSystemCollection><VirtualSystem ",
			end, end+"</VirtualSystemCollection>"), plain},
		"indented values":   {with(virtualBox, "</sasd", "\n </sasd"), plain},
		"a bare ampersand":  {with(virtualBox, "server", "R&D"), plain},
		"a detached disk":   {with(virtualBox, "/disk/vmdisk2", ""), "[data.vmdk system.vmdk]"},
		"an ISO file":       {with(virtualBox, "system.vmdk", "tools.ISO"), "[data.vmdk] [tools.ISO]"},
		"a CD drive":        {strings.Replace(virtualBox, ">17<", ">15<", 1), "[system.vmdk] [data.vmdk]"},
		"oVirt's boot flag": {with(virtualBox, `Ref="file1"`, `Ref="file1" ovf:boot="true"`), "[data.vmdk system.vmdk]"},
		"Secure Boot": {with(vmware, `"firmware"`, `"bootOptions.efiSecureBootEnabled"`, `"efi"`, `"true"`),
			"SecureBoot=true TPM=false"},
		"VMware's TPM": {with(vmware, "<vmw:Config",
			"<Item><ResourceSubType>vmware.vtpm</ResourceSubType></Item><vmw:Config"), "SecureBoot=false TPM=true"},
		"VirtualBox's TPM": {with(virtualBox, "<Firmware", `<TrustedPlatformModule type="v2_0"`), "TPM=true"},
		"oVirt's BIOS":     {with(virtualBox, end, "<BiosType>1</BiosType>"+end), plain},
		"oVirt's UEFI": {with(virtualBox, end, "<BiosType>2</BiosType>"+end),
			"UEFI=true Windows=false SecureBoot=false"},
		"oVirt's Secure Boot and TPM": {with(virtualBox, end, "<BiosType>3</BiosType>"+end,
			"<Item>", "<Item><rasd:Caption>TPM</rasd:Caption></Item><Item>"),
			"UEFI=true Windows=false SecureBoot=true TPM=true"},
		"a disk named TPM": {with(virtualBox, "<StorageItem>", "<StorageItem><Caption>TPM</Caption>"), "TPM=false"},
		"VMware's SCSI":    {vmware, "NoVirtio=true"},
		"oVirt's virtio":   {with(virtualBox, "<Disk ", `<Disk ovf:disk-interface="VirtIO_SCSI" `), "NoVirtio=false"},
		"VirtualBox's virtio": {with(virtualBox, "<Item>", "<Item><ResourceSubType>VirtioSCSI</ResourceSubType>"),
			"NoVirtio=false"},
		"only a virtio network": {with(virtualBox, ">20<", ">10<", "<Item>",
			"<Item><ResourceSubType>virtio</ResourceSubType>"), "NoVirtio=true"},

		"empty":             {"", "no XML"},
		"truncated":         {vmware[:len(vmware)/2], "unexpected EOF"},
		"two machines":      {with(vmware, end, end+"<VirtualSystem/>"), "2 virtual machines"},
		"a linked clone":    {with(vmware, `ovf:fileRef="file1"`, `ovf:parentRef="vmdisk2"`), "full clone"},
		"an undefined disk": {with(vmware, "/disk/small", "/disk/x"), `undefined disk "x"`},
		"an undefined file": {with(vmware, `Ref="file1"`, `Ref="x"`), `undefined file "x"`},
		"a repeated ID":     {with(vmware, "vmdisk1", "vmdisk2"), "two disks have the ID"},
		"an overflow":       {with(vmware, "${scratch}", "9000000000000000"), "invalid capacity"},
	} {
		m, err := Parse(tt.text)
		var disks []string
		for _, d := range m.Disks {
			disks = append(disks, cmp.Or(d.Name, fmt.Sprint(d.BlankBytes)))
		}
		got := fmt.Sprintf("%v %v UEFI=%v Windows=%v SecureBoot=%v TPM=%v NoVirtio=%v", disks, m.Others, m.UEFI,
			m.Windows, m.SecureBoot, m.TPM, m.NoVirtio)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(vmware)
	f.Add(virtualBox)
	f.Fuzz(func(t *testing.T, text string) {
		m, _ := Parse(text)
		for _, d := range m.Disks {
			if (d.Name != "") == (d.BlankBytes > 0) {
				t.Errorf("%+v must have either a file or a size", d)
			}
		}
	})
}
