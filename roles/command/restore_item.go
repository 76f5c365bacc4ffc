package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/schema"
)

func itemFlag(i store.Item) string { return strings.ReplaceAll(i.Noun, " ", "-") }

// itemFlags returns an option for each resource type that the modules can restore alone.
func itemFlags() (flags []cli.Flag) {
	for _, i := range schema.Items() {
		flags = append(flags, &cli.StringFlag{Name: itemFlag(i), Usage: "restore only the deleted " + i.Noun + " `NAME|ID`"})
	}
	return flags
}

func itemFlagNames() (names string) {
	for _, i := range schema.Items() {
		names += " " + itemFlag(i)
	}
	return names
}

func chosenItem(c *cli.Command) item.Name {
	if c.IsSet("deleted") {
		return item.Name{Noun: store.AccountItem.Noun, ID: c.String("deleted")}
	}
	for _, i := range schema.Items() {
		if c.IsSet(itemFlag(i)) {
			return item.Name{Noun: i.Noun, ID: c.String(itemFlag(i))}
		}
	}
	return item.Name{}
}

// checkPartFlags checks the options that restore one part of a backup.
func checkPartFlags(c *cli.Command) error {
	parts := []string{"volume", "bucket", "deleted", "database-only"}
	for _, i := range schema.Items() {
		parts = append(parts, itemFlag(i))
	}
	n := slices.IndexFunc(parts, c.IsSet)
	if n < 0 {
		return nil
	}
	part := parts[n]
	if c.String(part) == "" { // an unset shell variable must not restore the whole cloud
		return fmt.Errorf("--%s is empty", part)
	}
	others := append(parts[n+1:], "take-over", "skip-objects", "objects", "database", "rewind")
	if part == "database-only" {
		others = append(others, "dry-run")
	}
	if part == "volume" {
		others = append(others, "partial")
	}
	for _, other := range others {
		if slices.Contains(c.LocalFlagNames(), other) {
			return fmt.Errorf("--%s cannot be combined with --%s", part, other)
		}
	}
	return nil
}
