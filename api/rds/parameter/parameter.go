// Package parameter lists the parameters that tenants may set in each engine, and checks and resolves their values.
//
// Its tables have tab-separated columns: the name, the major versions or *, the type, dynamic or static, the allowed
// values as AWS writes them, and the default.
package parameter

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"
)

var (
	//go:embed postgres.txt
	postgres string
	//go:embed mysql.txt
	mysql string
	//go:embed aurora.txt
	aurora string
)

// A Definition describes a parameter.
type Definition struct {
	Name    string
	Type    string // boolean, integer, float, string or list
	Static  bool   // a change needs a restart
	Allowed string // values and ranges, separated by commas; "" for any
	Default string

	Inert bool // only Aurora has it, so the engine never sees it
}

const forceSSL = "rds.force_ssl"

// List returns the parameters of an engine, such as "aurora-mysql", on a pack, such as "mysql8.0".
func List(engine, pack string) []Definition {
	table, major := postgres, strings.TrimPrefix(pack, "postgres")
	if version, ok := strings.CutPrefix(pack, "mysql"); ok {
		table, major = mysql, version
	}
	all := parse(table, major, false)
	if !strings.HasPrefix(engine, "aurora") {
		return all
	}
	if at := index(all, forceSSL); at >= 0 && major < "17" { // Aurora began to require TLS two versions later than RDS
		all[at].Default = "0"
	}
	return append(all, parse(aurora, major, true)...)
}

func parse(table, major string, inert bool) (all []Definition) {
	for line := range strings.Lines(table) {
		f := strings.Split(strings.TrimSuffix(line, "\n")+"\t\t\t\t\t", "\t")
		if !strings.HasPrefix(line, "#") && (f[1] == "*" || slices.Contains(strings.Split(f[1], ","), major)) {
			all = append(all, Definition{f[0], f[2], f[3] == "static", f[4], f[5], inert})
		}
	}
	return all
}

func index(all []Definition, name string) int {
	return slices.IndexFunc(all, func(d Definition) bool { return strings.EqualFold(d.Name, name) })
}

// Find returns the definition with a name, in any case.
func Find(all []Definition, name string) (Definition, bool) {
	if at := index(all, name); at >= 0 {
		return all[at], true
	}
	return Definition{}, false
}

// Resolve returns what an engine gets for the parameters that a tenant has set. Formulas become numbers within the
// allowed range, and booleans 0 or 1. Names and values that the table does not allow are left out.
func Resolve(engine, pack string, set map[string]string, cpus, memoryMiB int) map[string]string {
	resolved := map[string]string{}
	for _, d := range List(engine, pack) {
		value, ok := set[d.Name]
		if !ok && d.Name == forceSSL {
			value, ok = d.Default, true
		}
		switch {
		case !ok || d.Inert || d.Check(value) != nil:
		case d.Type == "boolean":
			resolved[d.Name] = booleans[strings.ToLower(value)]
		case d.isFormula(value):
			n, _ := evaluate(value, cpus, memoryMiB)
			resolved[d.Name] = strconv.FormatInt(int64(d.clamp(n)), 10)
		default:
			resolved[d.Name] = value
		}
	}
	return resolved
}
