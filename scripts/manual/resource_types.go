package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

const resourceTypesIntroduction = `# CloudFormation resource types

[Stacks](../use/cloudformation.md) can have these %d types. Their properties and attributes are AWS's, except for those
that are listed:

- **Refused**: a template may set the property only to false, to an empty value, or to the one value that the table
  allows. It cannot read such an attribute.
- **No effect**: the property is accepted, and changes nothing.

Some values of other properties are refused too, if the [service lacks that feature](differences-from-aws.md). Drift
detection reports the types with an asterisk as ~NOT_CHECKED~.
`

func resourceTypesPage(all resource.Table) string {
	var b strings.Builder
	fmt.Fprintf(&b, strings.ReplaceAll(resourceTypesIntroduction, "~", "`"), len(all))
	previous := ""
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t, mark := all[name], ""
		if service := strings.Split(name, "::")[1]; service != previous {
			fmt.Fprintf(&b, "\n## %s\n\n| Type | Refused | No effect |\n| --- | --- | --- |\n", service)
			previous = service
		}
		if t.Get == nil && t.Read.Action == "" {
			mark = `\*`
		}
		fmt.Fprintf(&b, "| `%s`%s | %s | %s |\n", name, mark, codeList(t.Refused), codeList(t.NoEffect))
	}
	return b.String()
}

// codeList formats a list of paths that are separated by spaces. PATH=VALUE exempts one value.
func codeList(paths string) string {
	list := slices.Compact(slices.Sorted(strings.FieldsSeq(paths)))
	if list == nil {
		return "-"
	}
	for i, entry := range list {
		path, allowed, ok := strings.Cut(entry, "=")
		if list[i] = "`" + path + "`"; ok {
			list[i] += " other than `" + allowed + "`"
		}
	}
	return strings.Join(list, ", ")
}
