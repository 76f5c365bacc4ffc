package command

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
)

// trySetup returns what a setup command would store instead of conf. It does not touch this host's service.
func trySetup(t *testing.T, conf deploy.Conf, args ...string) (next deploy.Conf, err error) {
	app := newApp(io.Discard, Program{})
	app.Command("setup").Action = func(ctx context.Context, c *cli.Command) (err error) {
		next, _, err = configure(ctx, c, conf)
		return err
	}
	err = app.Run(t.Context(), append([]string{"eucad"}, args...))
	return next, err
}

func TestSetupRegion(t *testing.T) {
	// A head or a node has a lock file, and so has a host whose first setup has failed. Neither has a region.
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "eucad.lock"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		old       string
		args      []string
		want, err string
	}{
		{args: []string{"setup"}},
		{args: []string{"setup", "--region", "us-east-1"}, want: "us-east-1"},
		{args: []string{"--region", "us-east-1", "--role", "all", "setup"}, want: "us-east-1"},
		{old: "us-east-1", args: []string{"setup", "--log", "info"}, want: "us-east-1"},
		{old: "Lab_1", args: []string{"setup", "--region", "Lab_1"}, want: "Lab_1"},
		{args: []string{"setup", "--region", ""}, err: "such as us-east-1"},
		{args: []string{"setup", "--region", "US East/1"}, err: "such as us-east-1"},
		{args: []string{"setup", "--region", "us-east-1a"}, err: "use --region us-east-1"},
	} {
		was := deploy.Conf("").With("EUCAD_DIR", dir).With("EUCAD_REGION", tt.old)
		conf, err := trySetup(t, was, tt.args...)
		if (err != nil) != (tt.err != "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%q: error = %v, want %q", tt.args, err, tt.err)
		}
		if got := conf.Get("EUCAD_REGION"); got != tt.want {
			t.Errorf("%q: region = %q, want %q", tt.args, got, tt.want)
		}
	}
}

func TestSetupRefusesAnotherRegion(t *testing.T) {
	c := newCloud(t, "--region", "us-east-2")
	_, body := c.ec2("Action=DescribeSubnets")
	if c.cred.Region != "us-east-2" || !strings.Contains(body, ">us-east-2a<") {
		t.Errorf("the credentials are for %s, and the subnets are %s", c.cred.Region, body)
	}
	c.stop()
	conf := deploy.Conf("").With("EUCAD_DIR", c.dir).With("EUCAD_REGION", "us-east-2")
	_, err := trySetup(t, conf, "setup", "--region", "eu-west-1")
	if err == nil || !strings.Contains(err.Error(), "use --region us-east-2") {
		t.Errorf("error = %v", err)
	}
	if _, err := trySetup(t, conf, "setup", "--region", "eu-west-1", "--dir", t.TempDir()); err != nil {
		t.Errorf("with an empty state directory: %v", err)
	}
	if _, err := trySetup(t, conf.With("EUCAD_REGION", "eu-west-1"), "setup", "--region", "us-east-2"); err != nil {
		t.Errorf("back in the first region: %v", err)
	}
	if got, err := trySetup(t, "", "setup", "--dir", c.dir); got.Get("EUCAD_REGION") != "us-east-2" {
		t.Errorf("without --region, the settings are %q, %v", got, err)
	}
}
