package catalog

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"eucad/api/admin"
	"eucad/store/cloud"
)

// An Importer adds images to a cloud, for the command line and for the web console.
type Importer struct {
	Client *admin.Client
	Show   func(admin.Progress)
	Note   func(format string, args ...any) // reports the stages of a Pull
}

// Import sends a file or URL to the front end; see admin.Client.Import.
func (im Importer) Import(ctx context.Context, location, route string, q url.Values) (admin.Progress, error) {
	if q.Get("sha256")+q.Get("sha512") != "" {
		ctx = Verified(ctx)
	}
	src, err := Open(ctx, location)
	if err != nil {
		return admin.Progress{}, err
	}
	defer src.Close()
	result, err := im.Client.Import(ctx, route, q, src, src.Size, im.Show)
	if err != nil {
		return result, cmp.Or(src.Err(), err)
	}
	return result, nil
}

// Pull publishes the latest build of an entry, unless it is published already, and returns its image.
func (im Importer) Pull(ctx context.Context, e *Entry, mirror string) (admin.Progress, error) {
	var published []admin.PublishedImage
	if err := im.Client.Call(ctx, "GET", admin.PublishedImagesPath, &published); err != nil {
		return admin.Progress{}, err
	}
	published = slices.DeleteFunc(published, func(m admin.PublishedImage) bool { return m.Vendor.ID != e.Owner })
	b, err := e.Latest(ctx, mirror)
	if err != nil {
		return admin.Progress{}, fmt.Errorf("find the latest build of %s: %w", e.Name, err)
	}
	for _, m := range published {
		if m.Origin == b.Origin() && m.NoCloud == b.NoCloud {
			im.Note("%s is up to date: %s", e.Name, m.Name)
			return admin.Progress{Image: &m.Image}, im.restoreParameters(ctx, m, b.CurrentParameters())
		}
	}
	b.Rename(func(name string) bool {
		return slices.ContainsFunc(published, func(m admin.PublishedImage) bool { return m.Name == name })
	})
	return im.publish(ctx, b)
}

// restoreParameters points parameters at an image again, if they name another one or are new in the catalog.
func (im Importer) restoreParameters(ctx context.Context, m admin.PublishedImage, want []string) error {
	want = slices.DeleteFunc(want, func(name string) bool { return slices.Contains(m.Parameters, name) })
	if len(want) == 0 {
		return nil
	}
	path := admin.PublishedImagesPath + "/" + m.ID + "/parameters?" + url.Values{"parameter": want}.Encode()
	return im.Client.Call(ctx, "POST", path, new(cloud.Image))
}

func (im Importer) publish(ctx context.Context, b *Build) (admin.Progress, error) {
	q := url.Values{
		"kind": {"machine"}, "name": {b.Expand(b.ImageName)}, "description": {b.Expand(b.Description)},
		"arch": {cmp.Or(b.Arch, "x86_64")}, "uefi": {strconv.FormatBool(b.UEFI)},
		"owner": {b.Owner}, "owner-alias": {b.OwnerAlias}, "origin": {b.Origin()}, b.Algorithm: {b.Checksum},
		"root-device": {b.RootDevice}, "root-gib": {strconv.FormatInt(b.RootGiB, 10)}, "root-type": {b.RootType},
		"nocloud": {strconv.FormatBool(b.NoCloud)}, "ssh-user": {b.User}, "imds-support": {b.ImdsSupport},
	}
	for _, name := range b.Parameters {
		q.Add("parameter", b.Expand(name))
	}
	im.Note("downloading %s", Redacted(b.Location))
	result, err := im.Import(ctx, b.Location, admin.PublishedImagesPath, q)
	if err != nil {
		return result, err
	}
	im.Note("verified the %s checksum; published %s with the owner %s", b.Algorithm, result.Image.Name, b.Owner)
	if b.Note != "" {
		result.Notice = strings.TrimSpace(result.Notice + "\nNote: " + b.Note)
	}
	return result, nil
}
