package command

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v3"
)

func resetKeyPolicyCommand() *cli.Command {
	return &cli.Command{
		Name: "reset-key-policy", ArgsUsage: "NAME|ID KEY-ID",
		Usage: "give a KMS key the default key policy, if its account has locked itself out",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.NArg() != 2 {
				return fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
			}
			path := "/accounts/" + url.PathEscape(c.Args().Get(0)) + "/kms-keys/" + url.PathEscape(c.Args().Get(1))
			return show(ctx, c, "POST", path+"/reset-policy", func(t table, arn string) {
				t.row(arn + " has the default key policy")
			})
		},
	}
}
