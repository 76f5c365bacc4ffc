package command

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/command/catalog"
	"eucad/store/cloud"
)

func catalogFlag() cli.Flag {
	return &cli.StringFlag{Name: "catalog", EnvVars: []string{"EUCAD_IMAGE_CATALOG"},
		Usage: "use the catalog in this `FILE` or at this URL instead of the built-in one"}
}

func catalogCommand() *cli.Command {
	return &cli.Command{Name: "catalog", Usage: "list the stock images that eucad image pull can fetch",
		Flags: []cli.Flag{catalogFlag(), jsonFlag},
		Action: func(c *cli.Context) error {
			all, err := catalog.Load(c.Context, c.String("catalog"))
			if err != nil {
				return err
			}
			if c.Bool("json") {
				return printJSON(c, all)
			}
			t := newTable(c.App.Writer)
			t.row("NAME", "OWNER", "SSH USER", "IMAGE NAME")
			for _, e := range all.Images {
				t.row(e.Name, e.Owner, e.User, e.ImageName)
			}
			return t.Flush()
		}}
}

func pullCommand() *cli.Command {
	return &cli.Command{Name: "pull", ArgsUsage: "NAME",
		Usage: "download a distribution's cloud image and publish it as its vendor does on AWS",
		Description: "eucad image catalog lists the names. The download is verified with the vendor's checksum file.\n" +
			"If the current build is already published, it is not downloaded again.",
		Flags: []cli.Flag{
			catalogFlag(),
			&cli.StringFlag{Name: "mirror", EnvVars: []string{"EUCAD_IMAGE_MIRROR"},
				Usage: "read https://HOST/PATH from `MIRROR`/HOST/PATH, where MIRROR is a URL or a directory"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			jsonFlag,
		},
		Action: pullImage}
}

func pullImage(c *cli.Context) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	all, err := catalog.Load(c.Context, c.String("catalog"))
	if err != nil {
		return err
	}
	entry, err := all.Find(name)
	if err != nil {
		return err
	}
	var published []admin.PublishedImage
	if err := admin.NewClient(dir(c)).Call(c.Context, "GET", admin.PublishedImagesPath, &published); err != nil {
		return err
	}
	published = slices.DeleteFunc(published, func(m admin.PublishedImage) bool { return m.Vendor.ID != entry.Owner })
	build, err := entry.Latest(c.Context, c.String("mirror"))
	if err != nil {
		return fmt.Errorf("find the latest build of %s: %w", name, err)
	}
	log := newProgress(c)
	if log.out != io.Discard {
		log.out = c.App.ErrWriter
	}
	var m *cloud.Image
	current := func(m admin.PublishedImage) bool { return m.Origin == build.Origin() && m.NoCloud == build.NoCloud }
	if i := slices.IndexFunc(published, current); i >= 0 {
		m = &published[i].Image
		log.note("%s is up to date: %s", name, m.Name)
		err = restoreParameters(c, published[i], build.CurrentParameters())
	} else {
		build.Rename(func(name string) bool {
			return slices.ContainsFunc(published, func(m admin.PublishedImage) bool { return m.Name == name })
		})
		m, err = publishBuild(c, build, log)
	}
	if err != nil {
		return err
	}
	return printImage(c, m)
}

// restoreParameters points parameters at an image again, if they name another one or are new in the catalog.
func restoreParameters(c *cli.Context, m admin.PublishedImage, want []string) error {
	want = slices.DeleteFunc(want, func(name string) bool { return slices.Contains(m.Parameters, name) })
	if len(want) == 0 {
		return nil
	}
	path := admin.PublishedImagesPath + "/" + m.ID + "/parameters?" + url.Values{"parameter": want}.Encode()
	return admin.NewClient(dir(c)).Call(c.Context, "POST", path, new(cloud.Image))
}

func publishBuild(c *cli.Context, b *catalog.Build, log *progress) (*cloud.Image, error) {
	q := url.Values{
		"kind": {"machine"}, "name": {b.Expand(b.ImageName)}, "description": {b.Expand(b.Description)},
		"arch": {cmp.Or(b.Arch, "x86_64")}, "uefi": {strconv.FormatBool(b.UEFI)},
		"owner": {b.Owner}, "owner-alias": {b.OwnerAlias}, "origin": {b.Origin()}, b.Algorithm: {b.Checksum},
		"root-device": {b.RootDevice}, "root-gib": {strconv.FormatInt(b.RootGiB, 10)}, "root-type": {b.RootType},
		"nocloud": {strconv.FormatBool(b.NoCloud)}, "ssh-user": {b.User},
	}
	for _, name := range b.Parameters {
		q.Add("parameter", b.Expand(name))
	}
	log.note("downloading %s", catalog.Redacted(b.Location))
	m, err := upload(c, b.Location, admin.PublishedImagesPath, q,
		func(p admin.Progress) { log.show(p.Step, p.Done, p.Total) }, log.end)
	if err != nil {
		return nil, err
	}
	log.note("verified the %s checksum; published %s with the owner %s", b.Algorithm, m.Name, b.Owner)
	if b.Note != "" {
		fmt.Fprintln(c.App.ErrWriter, "Note:", harmless(b.Note, ""))
	}
	return m, nil
}
