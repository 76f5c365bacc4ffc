// Eucad turns Linux machines into an elastic cloud that speaks Amazon EC2's API.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"eucad/roles"
	"eucad/roles/command"
	"eucad/roles/command/hostcmd"
	"eucad/store/base/inert"
)

func main() {
	hostcmd.RunWorker()
	umask := syscall.Umask(0o077) // hosts have users: what they may read is given to them one by one
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	program := hostcmd.Add(command.Program{Run: roles.Run, Simulate: roles.Simulate, Umask: umask})
	if err := command.Run(ctx, os.Args, os.Stdout, program); err != nil {
		fmt.Fprintln(os.Stderr, "eucad:", inert.Text(err.Error(), "\n\t")) // errors may quote tenants' text
		os.Exit(1)
	}
}
