// Eucad turns Linux machines into an elastic cloud that speaks Amazon EC2's API.
package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"eucad/roles"
	"eucad/roles/command"
	"eucad/roles/command/hostcmd"
	"eucad/store/base/inert"
)

// manual is embedded here, so that a change to it recompiles no other package. The examples are chosen by their
// extensions, because a checkout may also hold their state and keys.
//
//go:embed README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE api/service/empty/listings.txt
//go:embed docs/*.md docs/*/*.md docs/alerts.yml docs/dashboard.json docs/pictures
//go:embed docs/examples/*/*.tf docs/examples/*/*/*.tf docs/examples/*/*.tftpl docs/examples/*/*.yaml
//go:embed docs/examples/*/*.conf docs/examples/*/*.py docs/examples/*/*.sh docs/examples/*/*.star
//go:embed docs/examples/cdk/app.js docs/examples/cdk/cdk.json docs/examples/cdk/package.json
var manual embed.FS

func main() {
	hostcmd.RunWorker()
	umask := syscall.Umask(0o077) // hosts have users: what they may read is given to them one by one
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	program := hostcmd.Add(command.Program{Run: roles.Run, Simulate: roles.Simulate, Umask: umask, Manual: manual})
	if err := command.Run(ctx, os.Args, os.Stdout, program); err != nil {
		if status, ok := errors.AsType[command.ExitStatus](err); ok {
			os.Exit(int(status))
		}
		fmt.Fprintln(os.Stderr, "eucad:", inert.Text(err.Error(), "\n\t")) // errors may quote tenants' text
		os.Exit(1)
	}
}
