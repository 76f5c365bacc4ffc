package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/command"
)

const commandsIntroduction = `# Command reference

This page has the same text as ~man eucad~ and each command's ~--help~. With ~--role~, ~eucad~ runs the server and takes
the [server options](#server-options), which ~eucad help server~ prints. Otherwise it runs one of these commands. Every
command also accepts ~--dir~.
`

func commandsPage(app *cli.Command) string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(commandsIntroduction, "~", "`"))
	writeDescription(&b, app.Description)
	b.WriteString("\n| Task | Command | Purpose |\n| --- | --- | --- |\n")
	for _, g := range command.CommandGroups(app) {
		for _, c := range g.Items {
			fmt.Fprintf(&b, "| %s | [%s](#eucad-%[2]s) | %s |\n", g.Title, c.Name, prose(c.Usage))
			g.Title = ""
		}
	}
	b.WriteString("\n## Server options\n")
	for _, g := range command.OptionGroups(app) {
		fmt.Fprintf(&b, "\n### %s\n", g.Title)
		writeOptions(&b, g.Items)
	}
	for _, g := range command.CommandGroups(app) {
		fmt.Fprintf(&b, "\n## %s\n", g.Title)
		for _, c := range g.Items {
			writeCommand(&b, app, c, "###", app.Name)
		}
	}
	return b.String()
}

// writeCommand describes c and its subcommands.
func writeCommand(b *strings.Builder, app *cli.Command, c *cli.Command, level, parent string) {
	name := parent + " " + c.Name
	fmt.Fprintf(b, "\n%s %s\n\n%s.\n", level, name, prose(c.Usage))
	if len(c.Flags) > 0 { // a mere group of subcommands has none
		fmt.Fprintf(b, "\n```text\n%s\n```\n", strings.TrimSpace(name+" [options] "+c.ArgsUsage))
	}
	for _, alias := range c.Aliases {
		fmt.Fprintf(b, "\n`%s %s` is the same command.\n", parent, alias)
	}
	writeDescription(b, c.Description)
	own := slices.DeleteFunc(c.VisibleFlags(), func(f cli.Flag) bool { return f == findFlag(app.Flags, "dir") })
	if hasServerOptions(app, c) {
		b.WriteString("\nIt takes the [server options](#server-options).\n")
		own = slices.DeleteFunc(own, func(f cli.Flag) bool { return findFlag(app.Flags, f.Names()[0]) != nil })
	}
	writeOptions(b, own)
	for _, sub := range c.VisibleCommands() {
		writeCommand(b, app, sub, level+"#", name)
	}
}

func writeDescription(b *strings.Builder, description string) {
	for paragraph := range strings.SplitSeq(description, "\n\n") {
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n ") { // an example or a table
			fmt.Fprintf(b, "\n```text\n%s\n```\n", paragraph)
		} else if paragraph != "" {
			fmt.Fprintf(b, "\n%s\n", escape(paragraph))
		}
	}
}

func hasServerOptions(app *cli.Command, c *cli.Command) bool {
	return !slices.ContainsFunc(app.Flags, func(f cli.Flag) bool { return findFlag(c.Flags, f.Names()[0]) == nil })
}

func findFlag(flags []cli.Flag, name string) cli.Flag {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// writeOptions writes a table of flags, from the line that --help prints for each.
func writeOptions(b *strings.Builder, flags []cli.Flag) {
	if len(flags) > 0 {
		b.WriteString("\n| Option | Description |\n| --- | --- |\n")
	}
	for _, f := range flags {
		names, usage := command.DescribeOption(f)
		row := []string{"`" + names + "`", prose(usage)}
		for i := range row {
			row[i] = strings.ReplaceAll(row[i], "|", `\|`)
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
}

// prose turns a line of help into Markdown that starts with a capital letter.
func prose(help string) string {
	if first, _, _ := strings.Cut(help, " "); plainWord.MatchString(first) {
		help = strings.ToUpper(help[:1]) + help[1:]
	}
	return escape(help)
}

var (
	plainWord = regexp.MustCompile(`^[a-z][a-z-]*[,:]?$`)
	markup    = regexp.MustCompile(`[*<$~\\]`)
)

func escape(text string) string { return markup.ReplaceAllString(text, `\$0`) }
