package check

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// A code is the Go source of this module, without its tests, with types.
type code struct {
	root     string
	fset     *token.FileSet
	packages []*unit // what is imported comes first
	info     *types.Info
}

// A unit is one package of ours.
type unit struct {
	path      string // without the module: "api/ec2"; "" for main's
	files     []*ast.File
	types     *types.Package
	testFiles []*ast.File // parsed only
}

// generated tells whether a file is not written by hand.
func (c *code) generated(f *ast.File) bool {
	return strings.HasSuffix(c.fset.Position(f.Package).Filename, ".gen.go")
}

// load reads the module once for all tests that look at types.
func load(t *testing.T) *code {
	t.Helper()
	c, err := loaded()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var loaded = sync.OnceValues(func() (*code, error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return nil, err
	}
	// go list compiles what others wrote, so that only our own source is read here.
	cmd := exec.Command("go", "list", "-export", "-deps",
		"-json=ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles,Export,Standard", "./...")
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	c := &code{root: root, fset: token.NewFileSet(), info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}}
	l := &loader{code: c, ours: map[string]*types.Package{}, exports: map[string]string{}}
	l.others = importer.ForCompiler(c.fset, "gc", l.export)
	dec := json.NewDecoder(strings.NewReader(string(out)))
	for {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return c, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		l.exports[p.ImportPath] = p.Export
		if strings.HasPrefix(p.ImportPath+"/", module) {
			if err := l.add(p); err != nil {
				return nil, err
			}
		}
	}
})

// listed is what go list says of a package.
type listed struct {
	ImportPath, Dir, Export            string
	GoFiles, TestGoFiles, XTestGoFiles []string
}

// loader checks the types of our packages one after the other, and is the
// importer of each.
type loader struct {
	code    *code
	ours    map[string]*types.Package
	exports map[string]string // import path → file that the compiler wrote
	others  types.Importer
}

func (l *loader) add(p listed) error {
	u := &unit{path: strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, "eucad"), "/")}
	var err error
	if u.files, err = l.parse(p.Dir, p.GoFiles); err != nil {
		return err
	}
	if u.testFiles, err = l.parse(p.Dir, append(p.TestGoFiles, p.XTestGoFiles...)); err != nil {
		return err
	}
	conf := types.Config{Importer: l}
	if u.types, err = conf.Check(p.ImportPath, l.code.fset, u.files, l.code.info); err != nil {
		return err
	}
	l.ours[p.ImportPath] = u.types
	l.code.packages = append(l.code.packages, u)
	return nil
}

func (l *loader) parse(dir string, names []string) ([]*ast.File, error) {
	files := make([]*ast.File, len(names))
	for i, name := range names {
		var err error
		files[i], err = parser.ParseFile(l.code.fset, filepath.Join(dir, name), nil,
			parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// Import implements types.Importer.
func (l *loader) Import(path string) (*types.Package, error) {
	if p := l.ours[path]; p != nil {
		return p, nil
	}
	return l.others.Import(path)
}

func (l *loader) export(path string) (io.ReadCloser, error) {
	file := l.exports[path]
	if file == "" {
		return nil, fmt.Errorf("go list names no export data of %s", path)
	}
	return os.Open(file)
}

// origin returns what was declared, for a use of a generic thing's instance.
func origin(o types.Object) types.Object {
	switch o := o.(type) {
	case *types.Func:
		return o.Origin()
	case *types.Var:
		return o.Origin()
	}
	return o
}
