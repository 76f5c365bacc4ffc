package devserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/command/catalog"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/ssm"
)

// rootKeyID is the stored access key for which Key stands. Its own secret is random.
const rootKeyID = "AKIASIMULATOREXAMPLE"

// seed creates the account and the images. Their IDs are the same in every run.
func seed(ctx context.Context, tx store.Tx, c *sim.Cloud, zones []string) error {
	a := cloud.Account{ID: accountID, Name: "admin", Created: tx.Now(), BlockPublicImages: true}
	a.Limits.Unlimited = true
	key := cloud.AccessKey{ID: rootKeyID, AccountID: a.ID, Sealed: tx.Seal([]byte(rand.Text()), rootKeyID),
		Created: tx.Now()}
	network := cloud.NewDefaultNetwork(a.ID, zones)
	if err := errors.Join(store.Accounts.Put(ctx, tx, a), ec2.AddNetwork(ctx, tx, &network),
		store.AccessKeys.Put(ctx, tx, key)); err != nil {
		return err
	}
	all, err := catalog.Load(ctx, "")
	if err != nil {
		return err
	}
	content, err := c.StoreImage(strings.NewReader("placeholder image of eucad sim\n"))
	if err != nil {
		return err
	}
	for _, arch := range []string{"x86_64", "arm64"} {
		for _, e := range all.Images {
			if err := addPlaceholder(ctx, tx, e, arch, content); err != nil {
				return fmt.Errorf("add a placeholder for the image %s: %w", e.Name, err)
			}
		}
	}
	return nil
}

// addPlaceholder publishes an image as eucad image pull would. Clients that take the first or the newest image get one
// for x86_64, which their instance type is likely to have.
func addPlaceholder(ctx context.Context, tx store.Tx, e catalog.Entry, arch string, content admin.Content) error {
	expand := placeholderNames(e, arch).Replace
	var parameters []string
	for _, name := range e.Parameters {
		parameters = append(parameters, expand(name))
	}
	prefix, age := "ami-00", time.Duration(0)
	if arch == "arm64" {
		prefix, age = "ami-0a", time.Minute
	}
	m := cloud.Image{ID: prefix + fmt.Sprintf("%x", sha256.Sum256([]byte(e.Name)))[:15],
		Vendor: cloud.Vendor{ID: e.Owner, Alias: e.OwnerAlias}, Name: expand(e.ImageName),
		Description: expand(e.Description), Type: "machine", Arch: arch, State: cloud.ImageAvailable, Public: true,
		RootDevice: cmp.Or(e.RootDevice, "/dev/sda1"), UEFI: e.UEFI, EnaSupport: true, SSHUser: e.User,
		Hash: content.Hash, SizeBytes: content.SizeBytes}
	if len(parameters) > 0 {
		m.PublicParameter = slices.Min(parameters)
	}
	if err := ec2.ImportImage(ctx, tx, &m, cmp.Or(e.RootGiB, 10), e.RootType); err != nil {
		return err
	}
	for _, name := range parameters {
		if err := ssm.Publish(ctx, tx, name, m.ID); err != nil {
			return err
		}
	}
	m.Created = m.Created.Add(-age)
	return ec2.Images.Put(ctx, tx, m)
}

// placeholderNames fills in an entry's patterns as its vendor does, so that filters such as al2023-ami-2023.* match.
func placeholderNames(e catalog.Entry, arch string) *strings.Replacer {
	release := strings.TrimLeft(e.Name, "abcdefghijklmnopqrstuvwxyz-")
	build, arm := "20260101", "aarch64"
	switch {
	case strings.HasPrefix(e.ImageName, "al20"):
		build, arm = release+".0."+build+".0", "arm64"
	case strings.HasPrefix(e.ImageName, "amzn2"):
		build, arm = "2.0."+build+".0", "arm64"
	case strings.HasPrefix(e.ImageName, "Rocky"):
		build = release + ".0-" + build + ".0"
	}
	pairs := []string{"{build}", build, "{version}", release + ".0"}
	if arch == "arm64" {
		pairs = append(pairs, "amd64", "arm64", "x86_64", arm)
	}
	return strings.NewReplacer(pairs...)
}
