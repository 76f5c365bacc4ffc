package check

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "eucad/"

// sources calls f with every Go file of ours that is not in scripts, nor what a test is given.
func sources(t *testing.T, f func(root fs.FS, name string)) {
	t.Helper()
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (name == "scripts" || name == "build" || d.Name() == "testdata" ||
			strings.HasPrefix(name, ".") && name != ".") {
			return fs.SkipDir
		}
		if path.Ext(name) == ".go" {
			f(root, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// importsOf returns what the packages of the product import of ours, sorted.
func importsOf(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	sources(t, func(root fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		src, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, src, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		pkg := path.Dir(name)
		found[pkg] = append(found[pkg], "")
		for _, spec := range f.Imports {
			imp, _ := strconv.Unquote(spec.Path.Value)
			if imp, ours := strings.CutPrefix(imp, module); ours {
				found[pkg] = append(found[pkg], imp)
			}
		}
	})
	for pkg, list := range found {
		slices.Sort(list)
		found[pkg] = slices.Compact(list)[1:]
	}
	return found
}
