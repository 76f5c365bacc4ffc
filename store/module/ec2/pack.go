package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// Each file of a pack is a private image without an owner, so that backups, checks, other front ends and nodes treat it
// like any image. The row of its file system also has the Pack.
const (
	packImage  = "/image"
	packKernel = "/kernel"
	packInitrd = "/initrd"
)

var ownerlessImages = Images.Where("account_id = ''")

// FindPack returns a pack, and whether it is installed.
func FindPack(ctx context.Context, r store.Reader, name string) (cloud.Pack, bool, error) {
	m, ok, err := findPackFile(ctx, r, name+packImage)
	if !ok || m.Pack == nil {
		return cloud.Pack{}, false, err
	}
	return *m.Pack, true, nil
}

func findPackFile(ctx context.Context, r store.Reader, name string) (cloud.Image, bool, error) {
	return Images.First(ctx, r, imageByName, "", cloud.PackFilePrefix+name)
}

// Packs returns the installed packs.
func Packs(ctx context.Context, rx store.Rx) (all []cloud.Pack, _ error) {
	images, err := Images.Query(ctx, rx, ownerlessImages)
	for _, m := range images {
		if m.Pack != nil {
			all = append(all, *m.Pack)
		}
	}
	return all, err
}

// PutPack installs a pack, in place of one with its name. Running guests keep the files that they have.
func PutPack(ctx context.Context, tx store.Tx, p cloud.Pack) error {
	if err := DeletePack(ctx, tx, p.Name); err != nil {
		return err
	}
	for part, f := range map[string]cloud.PackFile{packImage: p.Image, packKernel: p.Kernel, packInitrd: p.Initrd} {
		if f.Hash == "" {
			continue
		}
		m := cloud.Image{ID: cloud.NewID("ari"), Name: cloud.PackFilePrefix + p.Name + part, Type: "ramdisk",
			Arch: "x86_64", State: cloud.ImageAvailable, Hash: f.Hash, SizeBytes: f.SizeBytes, Created: tx.Now()}
		if part == packImage {
			m.Pack = &p
		}
		if err := Images.Add(ctx, tx, m); err != nil {
			return err
		}
	}
	return nil
}

// DeletePack removes a pack, if it is installed.
func DeletePack(ctx context.Context, tx store.Tx, name string) error {
	for _, part := range []string{packImage, packKernel, packInitrd} {
		m, ok, err := findPackFile(ctx, tx, name+part)
		if ok {
			err = Images.Delete(ctx, tx, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// PublishedImages returns the images that the operator published under a vendor's id.
func PublishedImages(ctx context.Context, rx store.Rx) ([]cloud.Image, error) {
	all, err := Images.Query(ctx, rx, ownerlessImages)
	return slices.DeleteFunc(all, func(m cloud.Image) bool { return m.OfPack() }), err
}
