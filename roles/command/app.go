package command

import (
	"io"

	"github.com/urfave/cli/v3"
)

// App returns the definitions of all commands and options, for generating documentation. It cannot run them.
func App() *cli.Command { return newApp(io.Discard, Program{}) }
