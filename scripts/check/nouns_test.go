package check

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/module/ec2"
)

// TestNounsHaveAllParts asks each noun for what package store can't see: the
// action that lists it, and where its changes become plans. (That it has a
// table, ids, and goes with its account, the tests of store/schema ask.)
func TestNounsHaveAllParts(t *testing.T) {
	constants := kindConstants(t)
	told := kindsToldToHosts(t)
	actions := load(t).actions("api/ec2")
	for _, n := range store.Nouns(ec2.Module) {
		if _, ok := actions[n.Describe]; n.Describe != "" && !ok {
			t.Errorf("%s: api/ec2 has no action %s", n.Kind, n.Describe)
		}
		name := constants[string(n.Kind)]
		switch {
		case name == "":
			t.Errorf("%s: store/module/ec2/table.go has no constant for its kind", n.Kind)
		case told[name] && n.NotForHosts != "":
			t.Errorf("%s: roles/frontend/deliver has a case for it, but it says that it is not for hosts: %s",
				n.Kind, n.NotForHosts)
		case !told[name] && n.NotForHosts == "":
			t.Errorf(
				"%s: no host is told of its changes: roles/frontend/deliver needs a case ec2.%s, or the noun a reason in "+
					"NotForHosts", n.Kind, name,
			)
		}
	}
}

// kindConstants returns the names of the engine's and EC2's constants by their values.
func kindConstants(t *testing.T) map[string]string {
	out := map[string]string{}
	inspect(t, func(dir string) bool { return dir == "store" || dir == "store/module/ec2" }, func(n ast.Node) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			return
		}
		if spec.Type == nil || strings.TrimPrefix(types.ExprString(spec.Type), "store.") != "Kind" {
			return
		}
		if lit, ok := spec.Values[0].(*ast.BasicLit); ok {
			out[strings.Trim(lit.Value, `"`)] = spec.Names[0].Name
		}
	})
	return out
}

// kindsToldToHosts returns the constants of kinds for which roles/frontend/deliver has a case.
func kindsToldToHosts(t *testing.T) map[string]bool {
	out := map[string]bool{}
	inspect(t, func(dir string) bool { return dir == "roles/frontend/deliver" }, func(n ast.Node) {
		c, ok := n.(*ast.CaseClause)
		if !ok {
			return
		}
		for _, e := range c.List {
			if sel, ok := e.(*ast.SelectorExpr); ok && strings.HasPrefix(sel.Sel.Name, "Kind") {
				out[sel.Sel.Name] = true
			}
		}
	})
	if len(out) == 0 {
		t.Error("roles/frontend/deliver has no case for any kind of change")
	}
	return out
}

// inspect calls f with every node of the files in those folders that in names.
func inspect(t *testing.T, in func(dir string) bool, f func(ast.Node)) {
	t.Helper()
	sources(t, func(root fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") || !in(path.Dir(name)) {
			return
		}
		src, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, src, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool { f(n); return true })
	})
}
