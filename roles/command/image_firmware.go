package command

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/url"
	"os"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud/uefi"
)

// maxUEFIFile limits how much of --uefi-data is read, in case it names a disk.
const maxUEFIFile = 4 << 20

// addFirmware adds the TPM and Secure Boot options to the parameters of an import.
func addFirmware(c *cli.Command, q url.Values) error {
	for _, flag := range []string{"tpm", "secure-boot"} {
		if c.Bool(flag) {
			q.Set(flag, "true")
		}
	}
	if !c.IsSet("uefi-data") {
		return nil
	}
	text, err := readUEFIData(c.String("uefi-data"))
	if err != nil {
		return fmt.Errorf("--uefi-data: %w", err)
	}
	q.Set("uefi-data", text)
	return nil
}

// readUEFIData returns a file's variables as EC2's UefiData.
func readUEFIData(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxUEFIFile))
	switch {
	case err != nil:
		return "", err
	case uefi.IsFlash(b):
		vars, err := uefi.ParseFlash(b)
		return base64.StdEncoding.EncodeToString(uefi.MarshalEC2(vars)), err
	case len(b) == 0 || len(b) > uefi.MaxText:
		return "", fmt.Errorf("%s is neither EC2's UefiData nor an OVMF variable store", path)
	}
	return string(b), nil
}

func updateKeysCommand() *cli.Command {
	return &cli.Command{Name: "update-keys", Usage: "add Microsoft's Secure Boot CAs of 2023 to an image",
		Description: "Each CA is added only if the image trusts its predecessor of 2011.\n" +
			"Existing instances keep their keys.",
		ArgsUsage: "IMAGE-ID", Flags: []cli.Flag{jsonFlag()}, Action: updateKeys}
}

func updateKeys(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "POST", "/images/"+url.PathEscape(id)+"/update-keys", func(t table, keys admin.UpdatedKeys) {
		if len(keys.Added) == 0 {
			t.row(keys.Image + " is unchanged: it has the CAs of 2023, or does not trust those of 2011")
		}
		for _, name := range keys.Added {
			t.row("added " + name)
		}
	})
}
