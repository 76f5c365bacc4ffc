package command

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/api/catalog"
	"eucad/store/base/file"
	"eucad/store/base/textfile"
)

func credentialsCommand() *cli.Command {
	return &cli.Command{
		Name:  "credentials",
		Usage: "print or save the access key, region and endpoints for AWS clients",
		Description: "Without options, it prints a profile for ~/.aws/config. The settings direct every AWS service\n" +
			"to this cloud, so that no request reaches AWS by accident. AWS CLI versions before 2.13 and\n" +
			"boto3 before 1.28 ignore configured endpoints: pass --endpoint-url or endpoint_url to them.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "account", Value: "admin", Usage: "`NAME` or ID of the account"},
			&cli.StringFlag{Name: "profile", Value: "eucad", Usage: "`NAME` of the profile"},
			&cli.BoolFlag{Name: "write", Usage: "write the profile to ~/.aws/config"},
			&cli.BoolFlag{Name: "env", Usage: "print shell variables: eval \"$(eucad credentials --env)\""},
			&cli.DurationFlag{Name: "wait", Value: 2 * time.Second, Usage: "wait this `DURATION` for eucad to start"},
			jsonFlag(),
		},
		Action: credentials,
	}
}

func credentials(ctx context.Context, c *cli.Command) error {
	var cr admin.Credentials
	path := "/accounts/" + url.PathEscape(c.String("account")) + "/credentials"
	err := retryWhile(ctx, c.Duration("wait"), func() error {
		return admin.NewClient(dir(c)).Call(ctx, "GET", path, &cr)
	}, admin.ErrNotRunning, admin.ErrUnavailable)
	if err != nil {
		return err
	}
	switch out := c.Writer; {
	case c.Bool("json"):
		return printJSON(c, cr)
	case c.Bool("env"):
		fmt.Fprint(out, shellText(cr))
	case c.Bool("write"):
		name, err := writeProfile(c.String("profile"), cr)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "saved profile %s in %s; use it with: aws --profile %s ec2 describe-instances\n",
			c.String("profile"), name, c.String("profile"))
		if other := os.Getenv("AWS_CA_BUNDLE"); cr.CABundle != "" && other != "" && other != cr.CABundle {
			fmt.Fprintf(out, "unset AWS_CA_BUNDLE first: its value %s overrides the profile's ca_bundle\n", other)
		}
	default:
		fmt.Fprint(out, profileText(c.String("profile"), cr))
	}
	return nil
}

func profile(cr admin.Credentials) string { return profileText(cr.Name, cr) }

// s3ControlEndpoint returns the API's URL with a host name in place of an IP address, because
// S3 Control clients put the account ID in front of the host. No public DNS server answers for
// either name, and the API's own certificate covers their subdomains.
func s3ControlEndpoint(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return endpoint
	}
	addr, err := netip.ParseAddr(u.Hostname())
	if err != nil {
		return endpoint
	}
	host := "s3-control.internal"
	if addr.IsLoopback() {
		host = "localhost"
	}
	if port := u.Port(); port != "" {
		host += ":" + port
	}
	u.Host = host
	return u.String()
}

// profileText is a profile of ~/.aws/config and the services that it names.
func profileText(name string, cr admin.Credentials) string {
	return profileSection(name, cr) + "\n" + servicesSection(name, cr)
}

// profileSection is what AWS's tools read of a profile (AWS CLI docs:
// "Configuration and credential file settings"; services is read by CLI 2.13
// and boto3 1.28 on).
func profileSection(name string, cr admin.Credentials) string {
	text := fmt.Sprintf("%s\nregion = %s\nendpoint_url = %s\nservices = %s\n"+
		"aws_access_key_id = %s\naws_secret_access_key = %s\noutput = json\n",
		profileHead(name), cr.Region, cr.Endpoint, name, cr.AccessKeyID, cr.SecretAccessKey)
	if cr.CABundle != "" {
		text += "ca_bundle = " + cr.CABundle + "\n"
	}
	return text
}

// servicesSection is where a profile's services are.
func servicesSection(name string, cr admin.Credentials) string {
	var b strings.Builder
	b.WriteString(servicesHead(name) + "\n")
	for _, api := range catalog.All { // to override whatever the user had set for a service
		service := api.SDKID
		fmt.Fprintf(&b, "%s =\n  endpoint_url = %s\n", service, cr.Endpoint)
	}
	fmt.Fprintf(&b, "s3_control =\n  endpoint_url = %s\n", s3ControlEndpoint(cr.Endpoint))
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
	old, err := textfile.Read(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return "", err
	}
	text := replaceSection(old.Text, profileHead(profile), profileSection(profile, cr))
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
