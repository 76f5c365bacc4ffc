package command

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/net/outbound"
	"eucad/roles/command/deploy"
)

// readProxy returns the proxy that the settings name, or nil. The ranges of the cloud's instances bypass it.
func readProxy(setting func(name string) string, instances ...netip.Prefix) (*outbound.Proxy, error) {
	o := outbound.Options{URL: setting("proxy"), PasswordFile: setting("proxy-password-file"),
		Bypass: strings.Fields(strings.ReplaceAll(setting("proxy-bypass"), ",", " "))}
	if o.PasswordFile != "" && !filepath.IsAbs(o.PasswordFile) { // the service has another working directory
		return nil, fmt.Errorf("--proxy-password-file must be an absolute path, not %q", o.PasswordFile)
	}
	for _, p := range instances {
		if p.IsValid() {
			o.Bypass = append(o.Bypass, p.String())
		}
	}
	return outbound.New(o)
}

// downloadingCommands reach vendors' images or an external S3 from their own process.
var downloadingCommands = []string{"backup", "check", "image", "pxe", "restore", "storage"}

// useServiceProxy gives those commands the service's proxy, unless the operator's shell names one.
func useServiceProxy(ctx context.Context, c *cli.Command) (context.Context, error) {
	inShell := cmp.Or(os.Getenv("HTTPS_PROXY"), os.Getenv("https_proxy")) != ""
	if inShell || !slices.Contains(downloadingCommands, c.Args().First()) {
		return ctx, nil
	}
	conf, _ := deploy.ReadConf() // there may be none
	proxy, err := readProxy(func(name string) string {
		return cmp.Or(os.Getenv(deploy.Variable(name)), conf.Get(deploy.Variable(name)))
	})
	if err == nil {
		outbound.Use(proxy)
	}
	return ctx, err
}
