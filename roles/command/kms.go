package command

import (
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"
)

func resetKeyPolicyCommand() *cli.Command {
	return &cli.Command{
		Name: "reset-key-policy", ArgsUsage: "NAME|ID KEY-ID",
		Usage: "give a KMS key the default key policy, if its account has locked itself out",
		Flags: []cli.Flag{jsonFlag},
		Action: func(c *cli.Context) error {
			if c.NArg() != 2 {
				return fmt.Errorf("usage: %s [options] %s", c.Command.HelpName, c.Command.ArgsUsage)
			}
			path := "/accounts/" + url.PathEscape(c.Args().Get(0)) + "/kms-keys/" + url.PathEscape(c.Args().Get(1))
			return show(c, "POST", path+"/reset-policy", func(t table, arn string) {
				t.row(arn + " has the default key policy")
			})
		},
	}
}
