package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// readTables returns the names of the actions that a service serves, sorted. It
// reads them from the tables in the Go source below dir, which name each action
// beside its handler; the source need not compile yet, for what genwire writes
// may be what it lacks. The folder skip, where genwire writes, is passed over.
func readTables(dir, skip string, known []string) ([]string, error) {
	t := tables{known: known, fset: token.NewFileSet(), seen: map[string]token.Pos{}}
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != dir && (d.Name() == "testdata" || filepath.Clean(name) == filepath.Clean(skip)):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		f, err := parser.ParseFile(t.fset, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(f, t.visit)
		return nil
	})
	if err == nil {
		err = errors.Join(t.errs...)
	}
	if err == nil && len(t.seen) == 0 {
		err = fmt.Errorf("no table of actions below %s", dir)
	}
	return sortedKeys(t.seen), err
}

// tables collects the keys of a service's tables of actions.
type tables struct {
	known []string // the model's actions, sorted
	fset  *token.FileSet
	seen  map[string]token.Pos
	errs  []error
}

func (t *tables) visit(n ast.Node) bool {
	lit, ok := n.(*ast.CompositeLit)
	if !ok || !isTable(lit.Type) {
		return true
	}
	last := ""
	for _, e := range lit.Elts {
		kv, ok := e.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		name := literal(kv.Key)
		_, known := slices.BinarySearch(t.known, name)
		before, doubled := t.seen[name]
		switch {
		case name == "":
			t.fault(kv, "an action's name must be a string literal, so that it can be found")
		case !known:
			t.fault(kv, "the model has no action %s", name)
		case doubled:
			t.fault(kv, "%s is also in %s", name, t.fset.Position(before))
		case name < last:
			t.fault(kv, "%s must stand before %s: tables are sorted", name, last)
		}
		t.seen[name], last = kv.Pos(), name
	}
	return false
}

func (t *tables) fault(at ast.Node, format string, args ...any) {
	t.errs = append(t.errs, fmt.Errorf("%s: %s", t.fset.Position(at.Pos()), fmt.Sprintf(format, args...)))
}

// isTable tells whether a type is that of a table of actions: Table[S], or a package's alias of it named actions.
func isTable(typ ast.Expr) bool {
	alias, ok := typ.(*ast.Ident)
	return ok && alias.Name == "actions" || isGeneric(typ, "Table")
}

// isGeneric tells whether a type is package.name[…].
func isGeneric(typ ast.Expr, name string) bool {
	i, ok := typ.(*ast.IndexExpr)
	if !ok {
		return false
	}
	s, ok := i.X.(*ast.SelectorExpr)
	return ok && s.Sel.Name == name
}
