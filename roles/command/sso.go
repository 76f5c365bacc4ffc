package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/textfile"
)

func ssoCommand() *cli.Command {
	return &cli.Command{
		Name:  "sso",
		Usage: "set up single sign-on to the web console with OpenID Connect",
		Commands: []*cli.Command{
			{Name: "set", Usage: "set the identity provider, or replace all its settings", Action: setSSO,
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "issuer", Usage: "the provider's issuer `URL`"},
					&cli.StringFlag{Name: "client-id", Usage: "the `ID` of eucad's client at the provider"},
					&cli.StringFlag{Name: "client-secret-file",
						Usage: "read the client secret from `FILE`, or - for standard input; a public client has none"},
					&cli.StringFlag{Name: "ca-file", Usage: "also trust the CAs in this PEM `FILE` for the provider"},
					&cli.StringFlag{Name: "scopes", Value: "email,profile",
						Usage: "request this `LIST` of scopes besides openid; some providers need groups"},
					&cli.BoolFlag{Name: "keep-rules", Usage: "apply the existing rules to a different issuer"},
					jsonFlag(),
				}},
			{Name: "show", Usage: "show the redirect URL, the provider and the rules", Flags: []cli.Flag{jsonFlag()},
				Action: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "GET", "/sso", printSSO) }},
			{Name: "allow", Usage: "add a rule that admits people to a role, or as operators", ArgsUsage: "CLAIM=VALUE",
				Description: "The claim must equal VALUE, or be a list that contains it. email counts only if it is verified.",
				Action:      addSSORule,
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "account", Usage: "admit them to the account with this `NAME` or ID"},
					&cli.StringFlag{Name: "role", Usage: "give them the account's IAM role with this `NAME`"},
					&cli.BoolFlag{Name: "operator", Usage: "admit them as operators of the whole cloud"},
					jsonFlag(),
				}},
			{Name: "revoke", Usage: "remove a rule and end its sessions", ArgsUsage: "RULE-ID",
				Flags: []cli.Flag{jsonFlag()}, Action: removeSSORule},
			destroying(planSSORemoval, &cli.Command{Name: "remove", Flags: []cli.Flag{jsonFlag()},
				Usage: "remove the provider and all rules, and end their sessions"}),
		},
	}
}

func setSSO(ctx context.Context, c *cli.Command) error {
	secret, err1 := readFlagFile(c, "client-secret-file")
	ca, err2 := readFlagFile(c, "ca-file")
	files, err3 := json.Marshal(admin.SSOFiles{ClientSecret: secret, CA: ca})
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	query := given(c, "issuer", "client-id", "scopes", "keep-rules")
	body, err := admin.NewClient(dir(c)).Do(ctx, "PUT", "/sso?"+query.Encode(), bytes.NewReader(files), 0)
	if err != nil {
		return err
	}
	body.Close()
	return show(ctx, c, "GET", "/sso", printSSO)
}

// readFlagFile returns the trimmed text of the file that a flag names, or "" without the flag.
func readFlagFile(c *cli.Command, flag string) (text string, err error) {
	var f textfile.File
	switch name := c.String(flag); {
	case !c.IsSet(flag):
		return "", nil
	case name == "-":
		f, err = textfile.Decode("standard input", c.Reader)
	default:
		f, err = textfile.Read(name)
	}
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flag, err)
	}
	if text = strings.TrimSpace(f.Text); text == "" {
		return "", fmt.Errorf("--%s: the file is empty", flag)
	}
	return text, nil
}

func addSSORule(ctx context.Context, c *cli.Command) error {
	match, err := argument(c)
	if err != nil {
		return err
	}
	claim, value, _ := strings.Cut(match, "=")
	query := given(c, "account", "role", "operator")
	query.Set("claim", strings.TrimSpace(claim))
	query.Set("value", strings.TrimSpace(value))
	return show(ctx, c, "POST", "/sso/rules?"+query.Encode(), func(t table, r admin.SSORule) { printSSORules(t, r) })
}

func removeSSORule(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "DELETE", "/sso/rules/"+url.PathEscape(id), func(t table, r admin.SSORule) {
		t.row("removed the rule for " + r.Claim + "=" + r.Value + " and ended its sessions")
	})
}

func planSSORemoval(ctx context.Context, c *cli.Command) (destruction, error) {
	s, err := fetch[admin.SSO](ctx, c, "/sso")
	items := []string{"the provider " + orDash(s.Issuer) + ", with its client secret"}
	for _, r := range s.Rules {
		items = append(items, "the rule "+r.ID+" for "+r.Claim+"="+r.Value)
	}
	return destruction{summary: "This turns single sign-on off, and deletes", items: items,
		run: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "DELETE", "/sso", printSSO) }}, err
}

func printSSO(t table, s admin.SSO) {
	t.row("Redirect URL:", cmp.Or(s.RedirectURL, "none; turn the console on with eucad setup --console ADDRESS"))
	t.row("Issuer:", cmp.Or(s.Issuer, "none; turn single sign-on on with eucad sso set"))
	if s.Issuer == "" {
		return
	}
	stored := map[bool]string{true: "stored", false: "none"}
	t.row("Client ID:", s.ClientID)
	t.row("Client secret:", stored[s.HasSecret])
	t.row("Private CA:", stored[s.HasCA])
	t.row("Scopes:", strings.Join(s.Scopes, ","))
	t.row()
	if len(s.Rules) == 0 {
		t.row("No rule admits anyone. Add one with eucad sso allow.")
		return
	}
	printSSORules(t, s.Rules...)
}

func printSSORules(t table, rules ...admin.SSORule) {
	t.row("RULE", "CLAIM", "ACCOUNT", "ROLE", "PROBLEM")
	for _, r := range rules {
		t.row(r.ID, r.Claim+"="+r.Value, r.Name, cmp.Or(r.Role, "(operator)"), r.Problem)
	}
}
