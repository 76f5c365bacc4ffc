package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"eucad/api/admin"
	"eucad/roles/command/catalog"
)

func imageCommand() *cli.Command {
	return &cli.Command{
		Name:  "image",
		Usage: "import disk images and publish stock images",
		Commands: []*cli.Command{pullCommand(), catalogCommand(), importCommand(), updateKeysCommand(),
			{Name: "list", Usage: "list the images of all accounts and vendors", Action: listImages,
				Flags: []cli.Flag{&cli.BoolFlag{Name: "all",
					Usage: "include accounts' images in --json, which otherwise has only published images"}, jsonFlag()}},
			destroying(planImageRemoval, &cli.Command{
				Name: "remove", Usage: "remove a published image and its snapshot", ArgsUsage: "IMAGE-ID",
				Description: "Instances and volumes that were made from the image keep working.\n" +
					"Its public parameters return to the previous image, or are deleted if there is none.",
				Flags: []cli.Flag{jsonFlag()}}),
		},
	}
}

func importCommand() *cli.Command {
	return &cli.Command{
		Name:  "import",
		Usage: "create an AMI from a disk image, OVA or ISO file",
		Description: "Formats: qcow2, raw, VMDK, VHD, VHDX and VDI, also inside an OVA, tar or zip file or a Vagrant box.\n" +
			"Compression: gzip, bzip2, xz, zstd and lz4.",
		ArgsUsage: "FILE|URL",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "`NAME` of the image", Required: true},
			&cli.StringFlag{Name: "description", Usage: "description `TEXT` of the image"},
			&cli.StringFlag{Name: "account", Value: "admin", Usage: "`NAME` or id of the account that owns the image"},
			&cli.BoolFlag{Name: "public", Usage: "let every account launch the image"},
			&cli.StringFlag{Name: "owner", Usage: "publish the image for all accounts under this vendor's AWS account `ID`"},
			&cli.StringFlag{Name: "owner-alias", Usage: "the vendor's owner `ALIAS`, such as amazon"},
			&cli.StringFlag{Name: "image-id", Usage: "use this `AMI` id instead of a random one"},
			&cli.StringSliceFlag{Name: "parameter",
				Usage: "point this public SSM parameter, a `PATH` under /aws/service/, at the image"},
			&cli.StringFlag{Name: "root-device", Value: "/dev/sda1", Usage: "`NAME` of the root device in the API"},
			&cli.StringFlag{Name: "kind", Value: "machine",
				Usage: "`KIND` of image: machine, iso (an installer), kernel or ramdisk"},
			&cli.StringFlag{Name: "platform", Usage: "operating `SYSTEM`: linux or windows",
				DefaultText: "as an OVA says, or linux"},
			&cli.StringFlag{Name: "hardware", Usage: "device `PROFILE`: virtio, or emulated for SATA and e1000e",
				DefaultText: "emulated for Windows"},
			&cli.StringFlag{Name: "kernel", Usage: "boot with the kernel image that has this `AKI` id"},
			&cli.StringFlag{Name: "ramdisk", Usage: "boot with the ramdisk image that has this `ARI` id"},
			&cli.StringFlag{Name: "arch", Value: "x86_64", Usage: "`ARCHITECTURE`: x86_64 or arm64"},
			&cli.BoolFlag{Name: "uefi", Usage: "boot with UEFI instead of BIOS", DefaultText: "if the disk needs it"},
			&cli.BoolFlag{Name: "tpm", Usage: "give each instance a TPM 2.0; implies --uefi"},
			&cli.BoolFlag{Name: "secure-boot", Usage: "enforce Secure Boot with Microsoft's keys; implies --uefi"},
			&cli.StringFlag{Name: "uefi-data",
				Usage: "`FILE` with UEFI variables, such as your own keys, in EC2's or OVMF's format; implies --uefi"},
			&cli.BoolFlag{Name: "paravirtual", Usage: "run only on Xen, booted by --kernel or by /boot/grub/grub.cfg"},
			&cli.BoolFlag{Name: "nocloud", Usage: "give instances their key and user data on a NoCloud seed disk"},
			&cli.StringFlag{Name: "sha256", Usage: "refuse the file unless it has this `SUM` before decompression"},
			&cli.StringFlag{Name: "sha512", Usage: "like --sha256, for a SHA-512 `SUM`"},
			jsonFlag(),
		},
		Action: importImage,
	}
}

func importImage(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	if c.IsSet("owner") && c.IsSet("account") {
		return errors.New("--owner cannot be combined with --account")
	}
	q := given(c, "name", "description", "account", "kind", "kernel", "ramdisk", "arch", "sha256", "uefi",
		"platform", "hardware", "paravirtual", "public", "nocloud")
	route := "/images"
	for _, flag := range []string{"owner", "owner-alias", "image-id", "parameter", "root-device", "sha512"} {
		if !c.IsSet(flag) {
			continue
		}
		route, q[flag] = admin.PublishedImagesPath, []string{c.String(flag)}
		if flag == "parameter" {
			q[flag] = c.StringSlice(flag)
		}
		if q.Get(flag) == "" { // an unset shell variable
			return fmt.Errorf("--%s is empty", flag)
		}
	}
	if err := addFirmware(c, q); err != nil {
		return err
	}
	if c.IsSet("uefi") && !c.Bool("uefi") {
		q.Set("bios", "true")
	}
	bars := &bars{quiet: c.Bool("json") || !term.IsTerminal(int(os.Stderr.Fd()))}
	result, err := catalog.Importer{Client: admin.NewClient(dir(c)), Show: bars.show}.Import(ctx, name, route, q)
	bars.end()
	if err != nil {
		return err
	}
	return printImported(c, result)
}

func printImported(c *cli.Command, result admin.Progress) error {
	if result.Notice != "" {
		fmt.Fprintln(c.ErrWriter, harmless(result.Notice, "\n"))
	}
	m := result.Image
	if c.Bool("json") {
		return printJSON(c, m)
	}
	_, err := fmt.Fprintln(c.Writer, m.ID)
	return err
}

func listImages(ctx context.Context, c *cli.Command) error {
	route := admin.PublishedImagesPath
	if c.Bool("all") || !c.Bool("json") { // programs rely on getting only what "image remove" accepts
		route += "?accounts=true"
	}
	return show(ctx, c, "GET", route, func(t table, all []admin.PublishedImage) {
		n := lookUpNames(ctx, c, all, func(m admin.PublishedImage) (string, string) { return m.AccountID, "" })
		t.row("IMAGE", "OWNER", "ALIAS", "CREATED", "NAME", "PARAMETERS")
		for _, m := range all {
			t.row(m.ID, cmp.Or(m.Vendor.ID, n.account(m.AccountID)), m.Vendor.Alias, m.Created.Format(time.DateOnly),
				m.Name, strings.Join(m.Parameters, " "))
		}
	})
}

func planImageRemoval(ctx context.Context, c *cli.Command) (destruction, error) {
	item, err := argument(c)
	if err != nil {
		return destruction{}, err
	}
	all, err := fetch[[]admin.PublishedImage](ctx, c, admin.PublishedImagesPath)
	if i := slices.IndexFunc(all, func(m admin.PublishedImage) bool { return m.ID == item }); i >= 0 {
		item += " (" + all[i].Name + ")"
	}
	return destruction{summary: "This removes an image and its snapshot, for all accounts", items: []string{item},
		run: removePublished}, err
}

func removePublished(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "DELETE", admin.PublishedImagesPath+"/"+url.PathEscape(id), func(t table, m admin.RemovedImage) {
		t.row(fmt.Sprintf("removed %s (%s)", m.ID, m.Name))
		for _, user := range m.UsedBy {
			t.row("warning: " + user + " has instances of this image; its launches fail until it uses another")
		}
	})
}

// bars shows the steps of an import, one progress bar each.
type bars struct {
	quiet bool
	step  string
	bar   *progressbar.ProgressBar
}

func (b *bars) show(p admin.Progress) {
	if b.quiet {
		return
	}
	if p.Step != b.step {
		b.end()
		b.step = p.Step
		b.bar = progressbar.NewOptions64(p.Total, progressbar.OptionSetWriter(os.Stderr),
			progressbar.OptionSetDescription(p.Step),
			progressbar.OptionShowBytes(true), progressbar.OptionSetWidth(30), progressbar.OptionClearOnFinish())
	}
	b.bar.Set64(p.Done)
}

func (b *bars) end() {
	if b.bar != nil {
		b.bar.Finish()
		b.bar = nil
	}
}
