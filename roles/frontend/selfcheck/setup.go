package selfcheck

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"eucad/roles/testguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	rootSeed = "root" // of the root volume's content

	// spareKernel is an unpacked kernel package in the state directory, for a host without a kernel of its own.
	spareKernel = "selftest-kernel"
)

// images are the IDs of the guest's images.
type images struct{ hvm, paravirtual string }

// createAccount creates one without access keys. Its guests get no public address until they are tested for it.
func (r *run) createAccount(ctx context.Context, name string) error {
	return r.db.Write(ctx, func(tx store.Tx) (err error) {
		if r.account, err = tx.AddAccount(ctx, name); err != nil {
			return err
		}
		r.account.Limits.Unlimited = true
		r.network = cloud.NewDefaultNetwork(r.account.ID, r.Admin.Zones())
		for n := range r.network.Subnets {
			r.network.Subnets[n].MapPublic = false
		}
		return errors.Join(store.Accounts.Put(ctx, tx, r.account), ec2.AddNetwork(ctx, tx, &r.network), tx.Audit(ctx))
	})
}

// guestArch is that of this binary, which the guest runs.
func (r *run) guestArch() string {
	if runtime.GOARCH == "amd64" || r.allSimulated() {
		return "x86_64"
	}
	return runtime.GOARCH
}

func (r *run) allSimulated() bool {
	return !slices.ContainsFunc(r.nodes, func(n *node) bool { return !n.simulated() })
}

func (r *run) importImages(ctx context.Context) (err error) {
	m := cloud.Image{Name: "hvm", Type: "machine", RootDevice: "/dev/sda1", EnaSupport: true}
	if !r.allSimulated() {
		if m.KernelID, m.RamdiskID, err = r.importKernel(ctx); err != nil {
			return err
		}
	}
	root := testguest.Pattern(rootSeed)
	r.images.hvm, err = r.importImage(ctx, m, bytes.NewReader(root), testguest.PatternSize)
	if err == nil && slices.ContainsFunc(r.nodes, func(n *node) bool { return n.Kind == cloud.XenPV }) {
		m.Name, m.Paravirtual = "paravirtual", true
		r.images.paravirtual, err = r.importImage(ctx, m, bytes.NewReader(root), testguest.PatternSize)
	}
	return err
}

func (r *run) findKernel() (testguest.Kernel, error) {
	k, err := testguest.FindKernel(cmp.Or(r.Kernel, "/"))
	if err == nil {
		return k, nil
	}
	if k, err := testguest.FindKernel(filepath.Join(r.Dir, spareKernel)); err == nil && r.Kernel == "" {
		return k, nil
	}
	return k, cloud.Faultf("InvalidParameterValue", "The test guest needs a kernel, but %v on the front end. Unpack any "+
		"distribution's kernel package there, with its modules, and name the directory with --kernel.", err)
}

func (r *run) importKernel(ctx context.Context) (kernelID, ramdiskID string, err error) {
	k, err := r.findKernel()
	if err != nil {
		return "", "", err
	}
	image, err := os.Open(k.Image)
	if err != nil {
		return "", "", err
	}
	defer image.Close()
	program, err := testguest.OpenProgram()
	if err != nil {
		return "", "", cloud.Faultf("InvalidParameterValue", "The test guest cannot be built: %v.", err)
	}
	defer program.Close()
	ramdisk, size, err := k.Ramdisk(ctx, program)
	if err != nil {
		return "", "", cloud.Faultf("InvalidParameterValue", "The test guest cannot be built: %v.", err)
	}
	if kernelID, err = r.importImage(ctx, cloud.Image{Name: "kernel", Type: "kernel"}, image, -1); err == nil {
		ramdiskID, err = r.importImage(ctx, cloud.Image{Name: "ramdisk", Type: "ramdisk"}, ramdisk, size)
	}
	return kernelID, ramdiskID, err
}

func (r *run) importImage(ctx context.Context, m cloud.Image, content io.Reader, size int64) (id string, err error) {
	kind := m.Type
	if kind == "machine" {
		kind = "data" // it has no boot sector
	}
	stored, err := r.Admin.Import(ctx, content, size, kind, func(string, int64, int64) {})
	if err != nil {
		return "", fmt.Errorf("import the test guest: %w", err)
	}
	m.AccountID, m.Arch, m.State = r.account.ID, r.guestArch(), cloud.ImageAvailable
	m.Hash, m.SizeBytes = stored.Hash, stored.SizeBytes
	err = r.db.Write(ctx, func(tx store.Tx) error { return ec2.ImportImage(ctx, tx, &m, 0, "") })
	return m.ID, err
}
