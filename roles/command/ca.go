package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func caCommand() *cli.Command {
	return &cli.Command{
		Name: "ca", Usage: "show and replace the certificate authorities (CAs) of the API, hosts, guests and ACM",
		Commands: []*cli.Command{{
			Name: "list", Usage: "list the valid CAs, and the hosts that a replacement waits for",
			Flags:  []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "GET", "/cas", caTable) },
		}, {
			Name: "export", ArgsUsage: "[api|acm|guests]",
			Usage:  "print the newest CA certificate of the API (the default), of ACM, or of guests and databases",
			Action: exportCA,
		}, {
			Name: "replace", ArgsUsage: "api|hosts|guests|acm",
			Usage: "create a new CA; the old one stays valid until eucad ca finish",
			Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return changeCA(ctx, c, "/replace", map[string]string{
					"api": "Give clients the new ca-bundle.pem, and browsers the output of eucad ca export. " +
						"Then run eucad ca finish api.",
					"hosts":  "Hosts now renew their certificates. Then run eucad ca finish hosts.",
					"guests": "Instances trust the new CA after a stop and a start. Then run eucad ca finish guests.",
					"acm": "Have load balancers' clients also trust the output of eucad ca export acm. " +
						"Then run eucad ca finish acm.",
				})
			},
		}, {
			Name: "finish", ArgsUsage: "api|hosts|guests|acm", Usage: "finish a replacement: use only the new CA",
			Flags: []cli.Flag{jsonFlag(), &cli.BoolFlag{Name: "force", Usage: "do not wait for hosts that are down"}},
			Action: func(ctx context.Context, c *cli.Command) error {
				const backUp = "Make a backup now: earlier ones lack this change."
				return changeCA(ctx, c, "/finish?"+given(c, "force").Encode(), map[string]string{
					"api":    "Give clients ca-bundle.pem again, and remove the old CA from browsers. " + backUp,
					"hosts":  backUp,
					"guests": "Instances trust the old CA until their next stop and start. " + backUp,
					"acm":    "Once eucad ca list waits for no certificates, remove the old CA from all clients. " + backUp,
				})
			},
		}},
	}
}

// changeCA takes a step of a replacement, and prints what the operator does next for that kind of CA.
func changeCA(ctx context.Context, c *cli.Command, step string, next map[string]string) error {
	kind, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "POST", "/cas/"+url.PathEscape(kind)+step, func(t table, all []admin.CA) {
		caTable(t, all)
		t.row()
		t.row(next[kind])
	})
}

func caTable(t table, all []admin.CA) {
	t.row("CA", "STATE", "NAME", "SHA-256", "WAITING FOR")
	for _, ca := range all {
		if ca.Reissuing > 0 {
			ca.Waiting = []string{fmt.Sprintf("certificates: %d", ca.Reissuing)}
		}
		t.row(ca.Kind, ca.State, ca.Name, ca.Fingerprint, strings.Join(ca.Waiting, ","))
	}
}

func exportCA(ctx context.Context, c *cli.Command) error {
	kind := cmp.Or(c.Args().First(), "api")
	var all []admin.CA
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/cas", &all); err != nil {
		return err
	}
	for _, ca := range slices.Backward(all) {
		if ca.Kind == kind {
			_, err := fmt.Fprint(c.Writer, ca.Certificate)
			return err
		}
	}
	if kind != "api" {
		return fmt.Errorf("this cloud has no CA %q: see eucad ca list; ACM creates its CA when it first needs it", kind)
	}
	return errors.New("the API has no CA of its own: it uses plain HTTP, --tls-cert or --acme")
}
