package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/cloud/uefi"
)

// What the console shows of a kernel that the firmware finds as a disk's loader.
const (
	loaderRefused = "Access Denied"
	loaderRuns    = "UEFI Secure Boot is enabled" // printed by the kernel's EFI stub
)

// loaderDisk returns a disk that boots an EFI program.
func loaderDisk(m *machine, program string) string {
	m.ok("install", "-D", program, program+".esp/EFI/BOOT/BOOTX64.EFI")
	m.ok("qemu-img", "convert", "-O", "qcow2", "fat:"+program+".esp", program+".qcow2")
	return program + ".qcow2"
}

// bootLoader launches an image, expects a text on its console, and stops the instance.
func bootLoader(m *machine, image, want string) (id string) {
	m.t.Helper()
	id = m.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--query", "Instances[0].InstanceId")
	m.await("running", id)
	m.eventually("the console shows "+want, func() error {
		if out := m.ec2("get-console-output", "--instance-id", id, "--query", "Output"); !strings.Contains(out, want) {
			return errors.New(out)
		}
		return nil
	})
	m.ec2("stop-instances", "--instance-ids", id, "--force")
	m.await("stopped", id)
	return id
}

// signatureList returns an EFI_SIGNATURE_LIST with one X.509 certificate.
func signatureList(der []byte) []byte {
	list := []byte{0xa1, 0x59, 0xc0, 0xa5, 0xe4, 0x94, 0xa7, 0x4a, 0x87, 0xb5, 0xab, 0x15, 0x5c, 0x2b, 0xf0, 0x72}
	entry := append(make([]byte, 16), der...) // no owner
	for _, size := range []int{28 + len(entry), 0, len(entry)} {
		list = binary.LittleEndian.AppendUint32(list, uint32(size))
	}
	return append(list, entry...)
}

func TestSecureBoot(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	tinyKernel(t, h.Dir)
	h.ok("sh", "-ec", `cd `+h.Dir+`
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout signer.key -out signer.crt
		openssl x509 -in signer.crt -outform der -out signer.der
		osslsigncode remove-signature -in vmlinuz -out unsigned
		osslsigncode sign -h sha256 -certs signer.crt -key signer.key -in unsigned -out signed`)
	der, err := os.ReadFile(h.Dir + "/signer.der")
	var keys []uefi.Variable
	for name, guid := range map[string]uefi.GUID{"PK": uefi.Global, "KEK": uefi.Global, "db": uefi.ImageSecurity} {
		keys = append(keys, uefi.Variable{Name: name, GUID: guid, Attributes: uefi.KeyAttributes, Data: signatureList(der)})
	}
	text := base64.StdEncoding.AppendEncode(nil, uefi.MarshalEC2(keys))
	if err := errors.Join(err, os.WriteFile(h.Dir+"/keys", text, 0o600)); err != nil {
		t.Fatal(err)
	}
	image := func(name, disk, flag string) string {
		out := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", name, flag, disk)
		return out[strings.LastIndexByte(out, '\n')+1:] // after a warning about the partition's type
	}
	signed, own := loaderDisk(&h.machine, h.Dir+"/signed"), "--uefi-data="+h.Dir+"/keys"
	bootLoader(&h.machine, image("unsigned", loaderDisk(&h.machine, h.Dir+"/unsigned"), own), loaderRefused)
	bootLoader(&h.machine, image("foreign", signed, "--secure-boot"), loaderRefused)
	id := bootLoader(&h.machine, image("signed", signed, own), loaderRuns)

	data, err := uefi.Decode(h.ec2("get-instance-uefi-data", "--instance-id", id, "--query", "UefiData"))
	vars, _ := uefi.ParseEC2(data)
	if !slices.ContainsFunc(vars, func(v uefi.Variable) bool { return v.Name == "db" && bytes.HasSuffix(v.Data, der) }) ||
		!slices.ContainsFunc(vars, func(v uefi.Variable) bool { return v.Name == "BootOrder" }) {
		t.Errorf("the %d variables lack the image's key or the firmware's boot order (%v)", len(vars), err)
	}

	made := h.ec2("create-image", "--instance-id", id, "--name", "made", "--query", "ImageId")
	h.says("available", "describe-images", "--image-ids", made, "--query", "Images[0].State")
	bootLoader(&h.machine, made, loaderRuns)
}

func TestFirmwareOptionsOfImport(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	const vars = "--uefi-data=/usr/share/OVMF/OVMF_VARS_4M.ms.fd"
	for options, want := range map[string]string{
		vars + " --json":              `"UEFIData"`,
		vars + " --secure-boot":       "cannot be combined",
		"--tpm --uefi=false":          "boot mode uefi",
		"--tpm --paravirtual":         "requires an hvm image",
		"--uefi-data=" + h.tiny:       "neither EC2's UefiData nor",
		"--uefi-data=/etc/os-release": "not Base64",
	} {
		command := []string{"image", "import", "--dir", h.dir, "--name", "options", h.tiny}
		if out, _ := h.try(h.eucad, append(command, strings.Fields(options)...)...); !strings.Contains(out, want) {
			t.Errorf("%s: got %.300q, want %q", options, out, want)
		}
	}
}
