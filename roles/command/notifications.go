package command

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/config"
	"eucad/roles/frontend/notify"
)

func snsReachFlag() cli.Flag {
	return &cli.StringFlag{Name: "sns-reach", Usage: "`CIDRS` that all tenants' HTTP subscriptions and OpenID " +
		"Connect providers may use beyond --guests-reach, such as 127.0.0.1/32; separate several with commas"}
}

func readNotifications(c *cli.Command) (config.Notifications, error) {
	n := config.Notifications{SMTP: c.String("smtp"), SMTPFrom: c.String("smtp-from"),
		SMTPPasswordFile: c.String("smtp-password-file"), Operators: c.String("notify")}
	for _, text := range strings.Fields(strings.ReplaceAll(c.String("sns-reach"), ",", " ")) {
		p, err := parseNetwork(text)
		if err != nil {
			return n, fmt.Errorf("--sns-reach must list networks such as 10.1.0.0/16,127.0.0.1/32, not %q", text)
		}
		n.Reach = append(n.Reach, p.Masked())
	}
	return n, notify.Check(n)
}
