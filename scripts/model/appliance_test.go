package model

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// importMachine imports two disks from S3, as an OVA or as two disk containers. A damaged OVA must store nothing.
func (m *model) importMachine(asOVA bool) string {
	a, encrypt, dir := pick(m, m.accounts()), m.coin(), m.t.TempDir()
	system, data := randomDisk(m.rand.Uint64()).write(510, []byte{0x55, 0xaa}), randomDisk(m.rand.Uint64())
	m.must(os.WriteFile(filepath.Join(dir, "system"), slices.Concat(system.block(0), system.block(1)), 0o600))
	m.must(os.WriteFile(filepath.Join(dir, "data"), slices.Concat(data.block(0), data.block(1)), 0o600))
	run := func(want, format string, files ...string) (task string) {
		params := []string{encrypted(encrypt)}
		for n, name := range files {
			b, err := os.ReadFile(filepath.Join(dir, name))
			m.must(err)
			a.call("s3", "PUT", bucketOf(a)+"/"+name, b)
			defer a.call("s3", "DELETE", bucketOf(a)+"/"+name, nil)
			params = append(params, fmt.Sprintf("DiskContainer.%d.Url=s3:/%s/%s", n+1, bucketOf(a), name),
				fmt.Sprintf("DiskContainer.%d.Format=%s", n+1, format))
		}
		task = a.field("ImportImage", "importTaskId", params...)
		if want == "completed" {
			m.started()
		}
		if got := a.awaitImport("DescribeImportImageTasks", task); got != want {
			m.t.Fatalf("%s is %s, want %s: %q", task, got, want, a.leaves("DescribeImportImageTasks", "ImportTaskId.1="+task))
		}
		return task
	}
	format, files := "RAW", []string{"system", "data"}
	if asOVA {
		m.must(exec.Command("sh", "-ec", `cp ../../hyper/disk/ovf/testdata/virtualbox.ovf "$1/a.ovf"; cd "$1"
			for d in system data; do qemu-img convert -f raw -O vmdk -o subformat=streamOptimized $d $d.vmdk; done
			sha256sum --tag *.* >a.mf; tar -cf sound *.*; echo >>data.vmdk; tar -cf damaged *.*`, "sh", dir).Run())
		before := m.files("front/images/*")
		run("deleted", "OVA", "damaged")
		for _, name := range m.files("front/images/*") {
			if !slices.Contains(before, name) {
				m.t.Fatalf("a damaged OVA has left %s", name)
			}
		}
		format, files = "OVA", []string{"sound"}
	}
	id := a.field("DescribeImportImageTasks", "imageId", "ImportTaskId.1="+run("completed", format, files...))
	m.addImage(id, a, map[string]snapshot{rootDevice: {content: system, encrypted: encrypt},
		"/dev/sdf": {content: data, encrypted: encrypt}})
	return fmt.Sprintf("%s from %s, %s", id, format, encrypted(encrypt))
}

// importInstaller imports an ISO file. Only the image's snapshots stay, because other steps write to every device.
func (m *model) importInstaller() string {
	const sector = 2048
	a, encrypt := pick(m, m.accounts()), m.coin()
	iso := randomDisk(m.rand.Uint64()).write(16*sector, make([]byte, 3*sector)).
		write(16*sector, []byte("\x01CD001")).
		write(17*sector, []byte("\x00CD001\x01EL TORITO SPECIFICATION")).write(17*sector+71, []byte{18}).
		write(18*sector, []byte{0: 1, 32: 0x88}) // the boot catalog
	object := bucketOf(a) + "/install.iso"
	a.call("s3", "PUT", object, slices.Concat(iso.block(0), iso.block(1)))
	defer a.call("s3", "DELETE", object, nil)
	task := a.field("ImportImage", "importTaskId", encrypted(encrypt), "DiskContainer.1.Url=s3:/"+object,
		"DiskContainer.1.Format=ISO")
	m.started()
	if got := a.awaitImport("DescribeImportImageTasks", task); got != "completed" {
		m.t.Fatalf("%s is %s: %q", task, got, a.leaves("DescribeImportImageTasks", "ImportTaskId.1="+task))
	}
	id := a.field("DescribeImportImageTasks", "imageId", "ImportTaskId.1="+task)
	ids := a.awaitImage(id, "available")
	a.ec2("DeregisterImage", "ImageId="+id)
	m.snapshots = append(m.snapshots, &snapshot{id: ids["/dev/sr0"], owner: a, content: iso, encrypted: encrypt},
		&snapshot{id: ids[rootDevice], owner: a, content: disk{gib: 8}, encrypted: encrypt})
	return fmt.Sprintf("%s from an ISO file, %s", id, encrypted(encrypt))
}
