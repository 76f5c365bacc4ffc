package check

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const frontEnd = "roles/frontend"

// frontEndParts may each import only those before them.
var frontEndParts = []string{
	"runner", "zones", "meter", "guests", "gate", "listen", "endpoint", "pools", "disks", "backups", "hosts", "web",
}

// partOf returns the folder of roles/frontend that has a package, or "".
func partOf(pkg string) string {
	rest, ok := strings.CutPrefix(pkg, frontEnd+"/")
	if !ok {
		return ""
	}
	part, _, _ := strings.Cut(rest, "/")
	return part
}

func within(pkg, folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") }

func TestFrontEndPartsAreOrdered(t *testing.T) {
	t.Parallel()
	imports := importsOf(t)
	for _, part := range frontEndParts {
		if _, ok := imports[frontEnd+"/"+part]; !ok {
			t.Errorf("%s/%s does not exist: take it out of frontEndParts", frontEnd, part)
		}
	}
	for pkg, list := range imports {
		rank := slices.Index(frontEndParts, partOf(pkg))
		for _, imp := range list {
			if rank >= 0 && (partOf(imp) == "lead" || slices.Index(frontEndParts, partOf(imp)) > rank) {
				t.Errorf("%s may not import %s, which builds on it: declare an interface for what it needs", pkg, imp)
			}
			source := partOf(pkg) == "recovery" && imp == "api/console/restore" // it implements that page's interface
			if within(pkg, frontEnd) && within(imp, "api/console") && partOf(pkg) != "web" && !source {
				t.Errorf("%s may not import %s: connect the console in %s/web", pkg, imp, frontEnd)
			}
		}
	}
}

func TestRunnerKnowsNoService(t *testing.T) {
	t.Parallel()
	general := regexp.MustCompile("^(" + pipeline + "|store/module/deletion)$")
	for _, imp := range importsOf(t)[frontEnd+"/runner"] {
		if (within(imp, "api") || within(imp, "store/module")) && !general.MatchString(imp) {
			t.Errorf("the runner may not import %s: let the service declare what it needs in api/service", imp)
		}
	}
}

// With a *FrontEnd a type could reach every part, whatever the order of imports.
func TestNothingPointsBackToTheFrontEnd(t *testing.T) {
	t.Parallel()
	c := load(t)
	pointer := regexp.MustCompile(`\*` + module + frontEnd + `\.FrontEnd\b`)
	for _, u := range c.packages {
		if !within(u.path, frontEnd) || partOf(u.path) == "lead" {
			continue
		}
		for _, f := range u.files {
			for n := range ast.Preorder(f) {
				if s, ok := n.(*ast.StructType); ok && pointer.MatchString(c.info.TypeOf(s).String()) {
					t.Errorf("%s: this struct holds a *FrontEnd: give it the parts that it uses", c.place(s.Pos()))
				}
			}
		}
	}
}

func TestFrontEndOnlyAssembles(t *testing.T) {
	t.Parallel()
	const maxFiles, maxTotalLines, maxFunctionLines, maxMethods = 15, 2000, 80, 45
	c := load(t)
	root := c.packages[slices.IndexFunc(c.packages, func(u *unit) bool { return u.path == frontEnd })]
	lines := 0
	for _, f := range root.files {
		file := c.fset.File(f.Pos())
		lines += file.LineCount()
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && file.Line(fn.End())-file.Line(fn.Pos()) >= maxFunctionLines {
				t.Errorf("%s: %s has over %d lines; split it", c.place(fn.Pos()), fn.Name, maxFunctionLines)
			}
		}
	}
	methods := types.NewMethodSet(types.NewPointer(root.types.Scope().Lookup("FrontEnd").Type())).Len()
	if len(root.files) > maxFiles || lines > maxTotalLines || methods > maxMethods {
		t.Errorf("%s has %d files and %d lines, and FrontEnd has %d methods; want at most %d, %d and %d: move the logic "+
			"to a part", frontEnd, len(root.files), lines, methods, maxFiles, maxTotalLines, maxMethods)
	}
}
