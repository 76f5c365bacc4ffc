package command

import (
	"fmt"
	"io"
	"os"
	"slices"

	"golang.org/x/term"

	"eucad/store/base/lazy"
)

// printsVariables reports whether a command line asks for exports. It need not be valid.
func printsVariables(args []string) bool {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	return slices.Contains(args, "sim") && slices.Contains(args, "env") ||
		slices.ContainsFunc(args, envOption().MatchString)
}

var envOption = lazy.Regexp(`^--?env(=|$)`)

// disableCredentials prints what a shell must evaluate in place of the exports of a command that has failed. The shell
// ignores that command's status, and would continue as the previous account. Without any key, clients would use the
// default profile, so it sets an invalid one.
func disableCredentials(out io.Writer) {
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return
	}
	fmt.Fprintln(out, exports(staleVariables+" AWS_PROFILE AWS_DEFAULT_PROFILE",
		[]string{"AWS_ACCESS_KEY_ID=EUCADCOMMANDHASFAILED", "AWS_SECRET_ACCESS_KEY=none"})+"false")
}
