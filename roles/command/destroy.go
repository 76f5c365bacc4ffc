package command

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// A destruction is what a command is about to destroy. The command has changed nothing when it returns one.
type destruction struct {
	// summary is a sentence without its final colon. It is empty if this run destroys nothing, as with --dry-run.
	summary string
	items   []string
	answer  string // what the operator must type; "yes" by default
	run     cli.ActionFunc
}

func yesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Usage: "do not ask for confirmation; required without a terminal"}
}

// destroying gives cmd the action of a command that destroys: it lists what plan has found, and runs it only after a
// typed answer or with --yes. TestEveryCommandIsClassified finds the commands that lack it.
func destroying(plan func(context.Context, *cli.Command) (destruction, error), cmd *cli.Command) *cli.Command {
	cmd.Flags = append(cmd.Flags, yesFlag())
	cmd.Action = func(ctx context.Context, c *cli.Command) error {
		d, err := plan(ctx, c)
		if err == nil && d.summary != "" {
			err = d.confirm(ctx, c)
		}
		if err != nil {
			return err
		}
		return d.run(ctx, c)
	}
	return cmd
}

// naming returns the plan of a command whose arguments are what it destroys.
func naming(summary string, run cli.ActionFunc) func(context.Context, *cli.Command) (destruction, error) {
	return func(_ context.Context, c *cli.Command) (destruction, error) {
		if c.Bool("dry-run") || !c.Args().Present() { // run reports the missing argument
			return destruction{run: run}, nil
		}
		return destruction{summary: summary, items: c.Args().Slice(), run: run}, nil
	}
}

// confirm uses standard error, so that the question is visible when the output is piped, and --json stays JSON.
func (d destruction) confirm(ctx context.Context, c *cli.Command) error {
	out, answer := c.ErrWriter, cmp.Or(d.answer, "yes")
	d.list(out)
	switch {
	case c.Bool("yes"):
		return nil
	case !isInteractive(c):
		return errors.New("nothing was changed: add --yes to confirm, or run the command on a terminal")
	}
	fmt.Fprintf(out, "Type %s to continue: ", harmless(answer, ""))
	if readLine(ctx, c.Reader) != answer {
		return fmt.Errorf("nothing was changed, because you did not type %s", answer)
	}
	return nil
}

func (d destruction) list(out io.Writer) {
	fmt.Fprintf(out, "%s:\n", harmless(d.summary, "\n"))
	for _, item := range d.items {
		fmt.Fprintln(out, " ", harmless(item, ""))
	}
}

// isInteractive reports whether a person can see a question and answer it. A background job could not read the answer.
func isInteractive(c *cli.Command) bool {
	in, _ := c.Reader.(*os.File)
	out, _ := c.ErrWriter.(*os.File)
	if in == nil || out == nil || !term.IsTerminal(int(in.Fd())) || !term.IsTerminal(int(out.Fd())) {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCGPGRP)
	return err != nil || foreground == syscall.Getpgrp()
}

// readLine returns "" if the command is interrupted.
func readLine(ctx context.Context, r io.Reader) string {
	line := make(chan string, 1)
	go func() {
		text, _ := bufio.NewReader(r).ReadString('\n') // the end of the input ends the line too
		line <- strings.TrimSpace(text)
	}()
	select {
	case text := <-line:
		return text
	case <-ctx.Done():
		return ""
	}
}
