package command

import (
	"fmt"
	"slices"
	"strings"
)

// retired says what replaces the options and commands that earlier releases accepted.
var retired = map[string]string{
	"eucad --regime":        "use --public-routing",
	"eucad --sim-pool":      "leave it out, because volumes are always on the volume server",
	"eucad node room":       "use eucad node capacity",
	"eucad replay --warmup": "use --warm-up",
	"eucad restore --bring-back": "use --rewind for earlier records, or " +
		"--account and the other items for what was deleted",
	"eucad restore --widened-buckets":      "leave it out; deleted objects return only in a private copy, with --bucket",
	"eucad account key disable --in-doubt": "a restore holds the accounts instead; see eucad restore --confirm",
	"eucad token create --life":            "use --ttl",
	"eucad upgrade --back":                 "use --rollback",
}

func refuseRetired(command, word string) error {
	if fix, ok := retired[strings.TrimSuffix(command, " setup")+" "+word]; ok {
		return fmt.Errorf("%s no longer exists; %s", word, fix)
	}
	return nil
}

// fromPreviousInstaller translates the command with which eucad install and pxe of 0.11.0 set up a host. They spell
// public-routing as --regime, and may install this release during an upgrade.
func fromPreviousInstaller(args []string) []string {
	if len(args) < 3 || args[1] != "setup" || args[2] != "--token" {
		return args
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if mode, ok := strings.CutPrefix(arg, "--regime="); ok {
			args[i] = "--public-routing=" + mode
		}
	}
	return args
}
