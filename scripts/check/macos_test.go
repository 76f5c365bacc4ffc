package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The program type-checks for macOS. That takes seconds, whereas compiling it takes minutes; TestPackages does that.
func TestMacOS(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Standard", "eucad")
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=0"), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	l := &loader{code: &code{fset: token.NewFileSet()}}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		var p struct {
			listed
			ImportMap map[string]string
			Standard  bool
		}
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if p.ImportPath == "unsafe" {
			continue
		}
		files, err := l.parse(p.Dir, p.GoFiles)
		if err != nil {
			t.Fatal(err)
		}
		conf := types.Config{
			Importer:         importFunc(func(path string) *types.Package { return checked[cmp.Or(p.ImportMap[path], path)] }),
			IgnoreFuncBodies: p.Standard || strings.HasPrefix(p.ImportPath, "modernc.org/"), // large, and known to be portable
			Error:            func(err error) { t.Error(err) },
		}
		checked[p.ImportPath], _ = conf.Check(p.ImportPath, l.code.fset, files, nil)
	}
	if t.Failed() {
		t.Log("move code that needs Linux to a file NAME_linux.go, and its equivalent for macOS to NAME_darwin.go")
	}
}

type importFunc func(path string) *types.Package

func (f importFunc) Import(path string) (*types.Package, error) { return f(path), nil }
