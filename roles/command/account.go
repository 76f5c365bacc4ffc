package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/store/cloud"
	"eucad/store/file"
)

var jsonFlag = &cli.BoolFlag{Name: "json", Usage: "print JSON"}

func accountCommand() *cli.Command {
	return &cli.Command{
		Name:  "account",
		Usage: "create, list, limit, suspend and delete accounts",
		Subcommands: []*cli.Command{
			{Name: "create", Usage: "make an account with keys and a default VPC", ArgsUsage: "NAME",
				Flags: []cli.Flag{jsonFlag}, Action: createAccount},
			{Name: "list", Usage: "list accounts", Flags: []cli.Flag{jsonFlag}, Action: listAccounts},
			{
				Name: "delete", Usage: "remove an account and everything it owns, running instances too", ArgsUsage: "NAME|ID",
				Description: "The account's keys are no good at once; then its instances end, and it goes.\n" +
					"The command shows how far that is. The deletion does not need it: it goes on\n" +
					"when the command ends, and after a restart of eucad.",
				Flags: []cli.Flag{
					&cli.BoolFlag{Name: "no-wait", Usage: "begin the deletion and return; eucad account list shows how far it is"},
					jsonFlag,
				},
				Action: deleteAccount,
			},
			keyCommand(),
			limitCommand(),
			suspendCommand(),
			resumeCommand(),
		},
	}
}

// argument returns the single argument of a command.
func argument(c *cli.Context) (string, error) {
	if c.NArg() != 1 {
		return "", fmt.Errorf("usage: %s [options] %s", c.Command.HelpName, c.Command.ArgsUsage)
	}
	return c.Args().First(), nil
}

func createAccount(c *cli.Context) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var cr admin.Credentials
	if err := admin.NewClient(dir(c)).Call(c.Context, "POST", "/accounts/"+url.PathEscape(name), &cr); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, cr)
	}
	fmt.Fprintf(c.App.Writer, "account %s has the id %s and the default VPC %s\n\n%s",
		cr.Name, cr.Account, cr.VpcID, profile(cr))
	return nil
}

func listAccounts(c *cli.Context) error {
	var all []admin.Account
	if err := admin.NewClient(dir(c)).Call(c.Context, "GET", "/accounts", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tNAME\tCREATED\tSTATE")
	for _, a := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", a.ID, a.Name, a.Created.Format("2006-01-02 15:04"), accountState(a))
	}
	return w.Flush()
}

// accountState tells in a few words how an account is.
func accountState(a admin.Account) string {
	switch {
	case a.State == cloud.AccountActive:
		return a.Standing()
	case a.Instances+a.Volumes == 0:
		return string(a.State)
	case a.Late != "":
		return fmt.Sprintf("%s, with %s left; it takes longer than usual: %s", a.State, left(a), a.Late)
	}
	return fmt.Sprintf("%s, with %s left", a.State, left(a))
}

// left tells what has yet to end of an account.
func left(a admin.Account) string {
	count := func(n int, what string) string {
		if n == 1 {
			return "1 " + what
		}
		return fmt.Sprintf("%d %ss", n, what)
	}
	switch {
	case a.Volumes == 0:
		return count(a.Instances, "instance")
	case a.Instances == 0:
		return count(a.Volumes, "volume")
	}
	return count(a.Instances, "instance") + " and " + count(a.Volumes, "volume")
}

// followEvery is how often it is asked how far a deletion is.
const followEvery = 200 * time.Millisecond

// deleteAccount has an account deleted, and shows how far that is until it is gone.
func deleteAccount(c *cli.Context) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	cl, out, quiet := admin.NewClient(dir(c)), c.App.Writer, c.Bool("json")
	var a admin.Account
	if err := cl.Call(c.Context, "DELETE", "/accounts/"+url.PathEscape(name), &a); err != nil {
		return err
	}
	for last := ""; !c.Bool("no-wait"); {
		if state := accountState(a); state != last && !quiet {
			fmt.Fprintf(out, "account %s (%s) is %s\n", a.Name, a.ID, state)
			last = state
		}
		t := time.NewTimer(followEvery)
		select {
		case <-c.Context.Done():
			t.Stop()
			return fmt.Errorf("not waited for: account %s is still being deleted: %w", a.Name, c.Context.Err())
		case <-t.C:
		}
		var now admin.Account
		err := cl.Call(c.Context, "GET", "/accounts/"+a.ID, &now) // its name may be another's by then
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == cloud.NoSuchEntity {
			if a.State, a.Instances, a.Volumes, a.Late = cloud.AccountDeleted, 0, 0, ""; !quiet {
				fmt.Fprintf(out, "account %s (%s) is gone, with all it owned\n", a.Name, a.ID)
			}
			break
		}
		if err != nil {
			return fmt.Errorf("follow the deletion of account %s, which goes on when eucad runs: %w", a.Name, err)
		}
		a = now
	}
	if quiet {
		return printJSON(c, a)
	}
	if c.Bool("no-wait") {
		fmt.Fprintf(out, "account %s (%s) is %s\n", a.Name, a.ID, accountState(a))
	}
	return nil
}

func printJSON(c *cli.Context, v any) error {
	e := json.NewEncoder(c.App.Writer)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

func credentialsCommand() *cli.Command {
	return &cli.Command{
		Name:  "credentials",
		Usage: "print or write what AWS clients need to reach this cloud",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "account", Value: "admin", Usage: "name or id of the account"},
			&cli.StringFlag{Name: "profile", Value: "eucad", Usage: "name of the profile to write"},
			&cli.BoolFlag{Name: "write", Usage: "write the profile to ~/.aws/config"},
			&cli.BoolFlag{Name: "env", Usage: "print shell variables: eval \"$(eucad credentials --env)\""},
			jsonFlag,
		},
		Action: credentials,
	}
}

func credentials(c *cli.Context) error {
	var cr admin.Credentials
	path := "/accounts/" + url.PathEscape(c.String("account")) + "/credentials"
	if err := admin.NewClient(dir(c)).Call(c.Context, "GET", path, &cr); err != nil {
		return err
	}
	switch out := c.App.Writer; {
	case c.Bool("json"):
		return printJSON(c, cr)
	case c.Bool("env"):
		fmt.Fprint(out, shellText(cr))
	case c.Bool("write"):
		name, err := writeProfile(c.String("profile"), cr)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "profile %s is in %s; use it with: aws --profile %s ec2 describe-instances\n",
			c.String("profile"), name, c.String("profile"))
		if other := os.Getenv("AWS_CA_BUNDLE"); cr.CABundle != "" && other != "" && other != cr.CABundle {
			fmt.Fprintf(out, "first unset AWS_CA_BUNDLE: it is %s here, and holds before the profile's\n", other)
		}
	default:
		fmt.Fprint(out, profileText(c.String("profile"), cr))
	}
	return nil
}

func profile(cr admin.Credentials) string { return profileText(cr.Name, cr) }

// served are the services that the cloud has, by the names that AWS's tools give
// them. Only their endpoints are set: AWS_ENDPOINT_URL, and endpoint_url of a
// profile, hold for every service, and would send here what is meant for AWS.
var served = []string{"cost_explorer", "ebs", "ec2", "s3", "service_quotas", "sts"}

// shellText sets what AWS's tools need in a shell. The region has two names, as boto3 reads
// but the one, and the SDK for JavaScript but the other. AWS_ENDPOINT_URL is not
// exported: it is for the --endpoint-url of an older aws, on a command line.
func shellText(cr admin.Credentials) string {
	var b strings.Builder
	fmt.Fprintf(&b, "export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", cr.AccessKeyID, cr.SecretAccessKey)
	fmt.Fprintf(&b, "export AWS_REGION=%s\nexport AWS_DEFAULT_REGION=%[1]s\n", cr.Region)
	for _, service := range served {
		fmt.Fprintf(&b, "export AWS_ENDPOINT_URL_%s=%s\n", strings.ToUpper(service), cr.Endpoint)
	}
	if cr.CABundle != "" {
		fmt.Fprintf(&b, "export AWS_CA_BUNDLE='%s'\n", strings.ReplaceAll(cr.CABundle, "'", `'\''`))
	}
	fmt.Fprintf(&b, "unset AWS_ENDPOINT_URL; AWS_ENDPOINT_URL=%s\n", cr.Endpoint)
	return b.String()
}

// profileText is a profile of ~/.aws/config and the services that it names.
func profileText(name string, cr admin.Credentials) string {
	return profileSection(name, cr) + "\n" + servicesSection(name, cr)
}

// profileSection is what AWS's tools read of a profile (AWS CLI docs:
// "Configuration and credential file settings"; services is read by CLI 2.13
// and boto3 1.28 on).
func profileSection(name string, cr admin.Credentials) string {
	text := fmt.Sprintf("%s\nregion = %s\nservices = %s\n"+
		"aws_access_key_id = %s\naws_secret_access_key = %s\noutput = json\n",
		profileHead(name), cr.Region, name, cr.AccessKeyID, cr.SecretAccessKey)
	if cr.CABundle != "" {
		text += "ca_bundle = " + cr.CABundle + "\n"
	}
	return text
}

// servicesSection is where a profile's services are.
func servicesSection(name string, cr admin.Credentials) string {
	var b strings.Builder
	b.WriteString(servicesHead(name) + "\n")
	for _, service := range served {
		fmt.Fprintf(&b, "%s =\n  endpoint_url = %s\n", service, cr.Endpoint)
	}
	return b.String()
}

// profileHead is the first line of a profile's section.
func profileHead(name string) string {
	if name == "default" { // the only one that is not called a profile
		return "[default]"
	}
	return "[profile " + quoted(name) + "]"
}

// servicesHead is the first line of the section of a profile's services.
func servicesHead(name string) string { return "[services " + quoted(name) + "]" }

// quoted is a name as the heads of sections have it.
func quoted(name string) string {
	if strings.ContainsAny(name, " \t") {
		return "'" + name + "'"
	}
	return name
}

// writeProfile puts the profile in the user's AWS configuration, in place of
// an earlier one of that name. Everything else in the file stays.
func writeProfile(profile string, cr admin.Credentials) (string, error) {
	name := os.Getenv("AWS_CONFIG_FILE")
	if name == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		name = filepath.Join(home, ".aws", "config")
	}
	old, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return "", err
	}
	text := replaceSection(string(old), profileHead(profile), profileSection(profile, cr))
	text = replaceSection(text, servicesHead(profile), servicesSection(profile, cr))
	return name, file.Write(name, []byte(text))
}

// replaceSection returns the INI file text with the section head replaced, or added at the end.
func replaceSection(text, head, section string) string {
	var out strings.Builder
	skip, done := false, false
	for line := range strings.Lines(text) {
		if t := strings.TrimSpace(line); strings.HasPrefix(t, "[") {
			if skip = t == head; skip && !done {
				out.WriteString(section + "\n")
				done = true
			}
		}
		if !skip {
			out.WriteString(line)
		}
	}
	if !done {
		if s := out.String(); s != "" && !strings.HasSuffix(s, "\n\n") {
			out.WriteString("\n")
		}
		out.WriteString(section)
	}
	return out.String()
}
