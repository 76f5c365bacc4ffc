package image

import (
	"context"

	"eucad/api/ec2/action"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// BootHash returns the content of the kernel or ramdisk image id of the
// caller's, "" for none.
func BootHash(ctx context.Context, r store.Reader, kind, id string) (string, error) {
	if id == "" {
		return "", nil
	}
	if err := action.CheckIDs(cloud.ImagePrefix(kind), id); err != nil {
		return "", err
	}
	m, err := action.Get(ctx, r, ec2.Images, id)
	if err != nil {
		return "", err
	}
	return m.Boots(kind)
}

// BootHashOf returns the content of the kernel or ramdisk image id that m
// boots with, "" for none. What an image brings comes with it, as its
// snapshots do: it need not be the caller's.
func BootHashOf(ctx context.Context, r store.Reader, m *cloud.Image, kind, id string) (string, error) {
	if id == "" {
		return "", nil
	}
	boot, err := ec2.Images.Get(ctx, r, m.AccountID, id)
	if err != nil {
		return "", err
	}
	return boot.Boots(kind)
}
