// Genschema extracts the schemas of CloudFormation's resource types from the Python package cfn-lint.
//
//	micromamba create -p /tmp/lint -c conda-forge cfn-lint
//	go run ./scripts/genschema -dir /tmp/lint/lib/python3*/site-packages -o api/cloudformation/resource/schema/types.txt
//
// It refreshes the types that the file has, and adds those that its arguments match: 'AWS::EC2::*'.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	dir := flag.String("dir", "", "`folder` that contains the package cfnlint")
	out := flag.String("o", "", "`file` to update")
	flag.Parse()
	if err := run(*dir, *out, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "genschema:", err)
		os.Exit(1)
	}
}

func run(dir, out string, patterns []string) error {
	old, err := os.ReadFile(out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	patterns = append(patterns, regexp.MustCompile(`(?m)^AWS::\S+`).FindAllString(string(old), -1)...)
	schemas := filepath.Join(dir, "cfnlint", "data", "schemas")
	index, err := os.ReadFile(filepath.Join(schemas, "providers", "us_east_1.py"))
	if err != nil {
		return err
	}
	installed, _ := filepath.Glob(filepath.Join(dir, "cfn_lint-*.dist-info"))
	if len(installed) != 1 {
		return fmt.Errorf("%s has %d versions of cfn-lint", dir, len(installed))
	}
	text := "# Extracted by scripts/genschema from " + strings.TrimSuffix(filepath.Base(installed[0]), ".dist-info") +
		"; DO NOT EDIT.\n# Copyright Amazon.com, Inc. or its affiliates. Licensed under MIT No Attribution (MIT-0).\n"
	for _, m := range regexp.MustCompile(`"(AWS::\S+)": "(\w+)"`).FindAllStringSubmatch(string(index), -1) {
		if slices.ContainsFunc(patterns, func(p string) bool { ok, _ := path.Match(p, m[1]); return ok }) {
			line, err := extract(filepath.Join(schemas, "resources", m[2]+".json"))
			if err != nil {
				return fmt.Errorf("%s: %w", m[1], err)
			}
			text += m[1] + " " + line + "\n"
		}
	}
	return os.WriteFile(out, []byte(text), 0o644)
}

// A node is a part of a JSON schema.
type node struct {
	Ref        string `json:"$ref"`
	Type       any
	Properties map[string]*node
	Items      *node
	Required   []string
}

type resource struct {
	node
	Definitions map[string]*node

	ReadOnlyProperties, CreateOnlyProperties, ConditionalCreateOnlyProperties []string
}

func extract(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	var r resource
	if err := json.Unmarshal(b, &r); err != nil {
		return "", err
	}
	attributes := paths(r.ReadOnlyProperties)
	for _, name := range attributes {
		delete(r.Properties, name)
	}
	b, err = json.Marshal(struct {
		Properties                          any
		Attributes, CreateOnly, Conditional []string `json:",omitempty"`
	}{r.object(&r.node, nil), attributes, paths(r.CreateOnlyProperties), paths(r.ConditionalCreateOnlyProperties)})
	return string(b), err
}

// paths turns JSON pointers into dotted names.
func paths(pointers []string) (names []string) {
	for _, p := range pointers {
		names = append(names, strings.NewReplacer("/properties/", "", "/*", "", "/", ".").Replace(p))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// shape returns n in the notation of package schema. open are the definitions that enclose it.
func (r *resource) shape(n *node, open []string) any {
	kind, _ := n.Type.(string)
	switch {
	case slices.Contains(open, n.Ref):
		return "any"
	case n.Ref != "":
		name := path.Base(n.Ref)
		return r.shape(cmp.Or(r.Definitions[name], r.Properties[name], new(node)), append(open, n.Ref))
	case kind == "array":
		return []any{r.shape(cmp.Or(n.Items, new(node)), open)}
	case len(n.Properties) > 0:
		return r.object(n, open)
	case kind == "integer":
		return "number"
	case kind == "string", kind == "number", kind == "boolean":
		return kind
	}
	return "any"
}

func (r *resource) object(n *node, open []string) map[string]any {
	members := map[string]any{}
	for name, member := range n.Properties {
		if slices.Contains(n.Required, name) {
			name += "!"
		}
		members[name] = r.shape(member, open)
	}
	return members
}
