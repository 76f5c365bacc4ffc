package check

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A served is an action that a service serves, and what stands behind it.
type served struct {
	name    string
	handler ast.Expr     // as the table has it: one method, or what an action of several parts is made of
	input   *types.Named // of the wire package
}

// actions returns the actions in the tables below a folder, by name.
func (c *code) actions(folder string) map[string]served {
	found := map[string]served{}
	for _, u := range c.packages {
		if u.path != folder && !strings.HasPrefix(u.path, folder+"/") {
			continue
		}
		for _, f := range u.files {
			ast.Inspect(f, func(n ast.Node) bool {
				if lit, ok := n.(*ast.CompositeLit); ok && lit.Type != nil &&
					types.ExprString(lit.Type) == "authz.Declarations" {
					return false // it has the same names, but no handlers
				}
				if kv, ok := n.(*ast.KeyValueExpr); ok {
					if s, ok := c.entry(kv); ok {
						found[s.name] = s
					}
				}
				return true
			})
		}
	}
	return found
}

// entry reads an entry of a table of actions: a name, and an expression with a
// method that takes a request named like the action.
func (c *code) entry(kv *ast.KeyValueExpr) (served, bool) {
	key := c.info.Types[kv.Key].Value
	if key == nil || key.Kind() != constant.String {
		return served{}, false
	}
	s := served{name: constant.StringVal(key), handler: kv.Value}
	ast.Inspect(kv.Value, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		if !ok {
			return true
		}
		f, ok := c.info.Uses[id].(*types.Func)
		if !ok {
			return true
		}
		for p := range f.Signature().Params().Variables() {
			if ptr, ok := p.Type().(*types.Pointer); ok {
				if named, ok := ptr.Elem().(*types.Named); ok && named.Obj().Name() == s.name+"Input" {
					s.input = named
				}
			}
		}
		return true
	})
	return s, s.input != nil
}

// A model is what genwire knows of a service.
type model struct {
	Source  string
	Version string
	Only    string
	Errors  map[string]int
	Actions []string
	Structs map[string][]struct {
		Name, Type, In string
		Must           bool // requests lack it in vain
	}
	Filters map[string][]string

	QueryCodes map[string]string // by the keys of Errors
}

// serviceFolders returns the folders of the services that have wire types, by the names of their models.
func serviceFolders(t *testing.T) map[string]string {
	t.Helper()
	folders := map[string]string{}
	files, _ := filepath.Glob("../../api/*/wire/wire.go")
	for _, file := range files {
		text, err := os.ReadFile(file)
		m := regexp.MustCompile(`-model model/(\S+)\.json -tables \.\./\.\./(\S+)`).FindSubmatch(text)
		if m == nil {
			t.Fatalf("%s names no model: %v", file, err)
		}
		folders[string(m[1])] = string(m[2])
	}
	return folders
}

func loadModel(t *testing.T, service string) model {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("../genwire/model", service+".json"))
	if err != nil {
		t.Fatal(err)
	}
	var m model
	if err := json.Unmarshal(raw, &m); err != nil {
		t.Fatal(err)
	}
	return m
}

// A reading is what the code behind an action does with a request.
type reading struct {
	read    map[*types.Var]bool   // fields of wire types that have an effect
	refused map[*types.Var]bool   // fields that are looked at to refuse them
	kept    map[*types.Named]bool // wire structs that are kept as they are
	token   bool                  // a client token is kept
	paged   bool
}

// A reader follows calls from a handler.
type reader struct {
	*code
	bodies map[types.Object]ast.Node // functions and variables of the API
	seen   map[types.Object]bool
	*reading
}

// bodies returns the declarations of functions and package variables in and
// below api, by what they declare. What is generated is passed over: it decodes
// every parameter.
func (c *code) bodies() map[types.Object]ast.Node {
	out := map[types.Object]ast.Node{}
	for _, u := range c.packages {
		if !strings.HasPrefix(u.path, "api/") {
			continue
		}
		for _, f := range u.files {
			if c.generated(f) {
				continue
			}
			for _, d := range f.Decls {
				switch d := d.(type) {
				case *ast.FuncDecl:
					if d.Body != nil {
						out[c.info.Defs[d.Name]] = d
					}
				case *ast.GenDecl:
					for _, s := range d.Specs {
						if v, ok := s.(*ast.ValueSpec); ok {
							for _, id := range v.Names {
								out[c.info.Defs[id]] = v
							}
						}
					}
				}
			}
		}
	}
	return out
}

// follow notes what the declaration of o, and all that it uses, does with a request.
func (r *reader) follow(o types.Object) {
	if o.Pkg() != nil && o.Pkg().Path() == module+"api/service" {
		r.token = r.token || o.Name() == "tokenOf"
		r.paged = r.paged || o.Name() == "PageStart"
	}
	if n := r.bodies[o]; n != nil && !r.seen[o] {
		r.seen[o] = true
		r.look(n, r.refusing(o, n))
	}
}

// look follows n, of which refusing is looked at only to refuse it.
func (r *reader) look(n ast.Node, refusing map[ast.Node]bool) {
	written := map[ast.Node]bool{}
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				written[e] = true
			}
		case *ast.Ident:
			if used := r.info.Uses[n]; used != nil {
				r.follow(origin(used))
			}
		case *ast.SelectorExpr:
			if f, ok := r.wireField(n); ok && !written[n] {
				if refusing[n] {
					r.refused[f] = true
				} else {
					r.read[f] = true
				}
			}
		case *ast.CallExpr:
			r.keep(n)
		}
		return true
	})
}

// keep notes wire structs that a call takes as a value of any type: it has an eye to none of
// their fields, and so to all.
func (r *reader) keep(call *ast.CallExpr) {
	f, ok := r.info.TypeOf(call.Fun).(*types.Signature)
	if !ok {
		return
	}
	for i, a := range call.Args {
		if i < f.Params().Len() && types.Identical(f.Params().At(i).Type(), types.Universe.Lookup("any").Type()) {
			r.keepAll(structOf(r.info.TypeOf(a)))
		}
	}
}

func (r *reader) keepAll(named *types.Named) {
	if named == nil || r.kept[named] {
		return
	}
	r.kept[named] = true
	for f := range named.Underlying().(*types.Struct).Fields() {
		r.keepAll(structOf(f.Type()))
	}
}

// wireField returns the field of a wire type that an expression reads.
func (r *reader) wireField(n *ast.SelectorExpr) (*types.Var, bool) {
	s := r.info.Selections[n]
	if s == nil || s.Kind() != types.FieldVal {
		return nil, false
	}
	f := s.Obj().(*types.Var)
	return f, strings.HasSuffix(f.Pkg().Path(), "/wire")
}

// callee returns the name of the function that is called, without its package.
func (r *reader) callee(call *ast.CallExpr) string {
	switch f := ast.Unparen(call.Fun).(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	case *ast.IndexExpr:
		return r.callee(&ast.CallExpr{Fun: f.X})
	}
	return ""
}

// refusing returns the expressions in a declaration that are looked at only to
// refuse what they ask for: the condition, and the rest, of a branch that
// returns a Fault of what this cloud does not do; arguments beside such a Fault;
// and all of a function that is called refuse….
func (r *reader) refusing(o types.Object, n ast.Node) map[ast.Node]bool {
	out := map[ast.Node]bool{}
	mark := func(n ast.Node) {
		ast.Inspect(n, func(n ast.Node) bool {
			if n != nil {
				out[n] = true
			}
			return true
		})
	}
	if isRefuse(o.Name()) {
		mark(n)
		return out
	}
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			if r.refuses(n.Body.List) {
				mark(n.Cond)
				mark(n.Body)
			}
		case *ast.CaseClause:
			if r.refuses(n.Body) {
				for _, e := range n.List {
					mark(e)
				}
				for _, s := range n.Body {
					mark(s)
				}
			}
		case *ast.CallExpr:
			if slices.ContainsFunc(n.Args, func(a ast.Expr) bool {
				call, ok := a.(*ast.CallExpr)
				return ok && isRefuse(r.callee(call))
			}) {
				mark(n)
			}
		}
		return true
	})
	return out
}

func isRefuse(name string) bool { return strings.HasPrefix(strings.ToLower(name), "refuse") }

// refuses tells whether a branch does nothing but return a Fault of what this
// cloud does not do.
func (r *reader) refuses(body []ast.Stmt) bool {
	if len(body) != 1 {
		return false
	}
	ret, ok := body[0].(*ast.ReturnStmt)
	if !ok || len(ret.Results) == 0 {
		return false
	}
	call, ok := ret.Results[len(ret.Results)-1].(*ast.CallExpr)
	if !ok {
		return false
	}
	switch r.callee(call) {
	case "Unsupported":
		return true
	case "Faultf":
		v := r.info.Types[call.Args[0]].Value
		return v != nil && (strings.HasPrefix(constant.StringVal(v), "Unsupported") ||
			strings.HasSuffix(constant.StringVal(v), ".Unknown"))
	}
	return false
}

// A gap is what an action of the model has and the served one has not.
type gap struct{ refused, ignored, warned []string }

// gap compares an action with the model.
func (c *code) gap(m model, s served, bodies map[types.Object]ast.Node) gap {
	r := &reader{code: c, bodies: bodies, seen: map[types.Object]bool{}, reading: &reading{
		read: map[*types.Var]bool{}, refused: map[*types.Var]bool{}, kept: map[*types.Named]bool{},
	}}
	r.look(s.handler, nil)
	var g gap
	r.members(m, s.input, "", &g, map[*types.Named]bool{})
	return g
}

// members adds to g the parameters of a wire struct, and of those in it, that
// the code does not serve.
func (r *reader) members(m model, named *types.Named, path string, g *gap, above map[*types.Named]bool) {
	s, ok := named.Underlying().(*types.Struct)
	if !ok || above[named] {
		return
	}
	above[named] = true
	defer delete(above, named)
	in := map[string]string{}
	for _, f := range m.Structs[named.Obj().Name()] {
		in[f.Name] = f.In
	}
	for i := range s.NumFields() {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
		name := in[f.Name()]
		switch {
		case name == "": // of answers
		case path == "" && (name == "DryRun" && m.Errors == nil || name == "ClientToken" && r.token):
		case tag.Get("unsupported") != "":
			g.refused = append(g.refused, path+name)
		case tag.Get("ignored") != "":
			g.warned = append(g.warned, path+name)
		case r.paged && strings.HasPrefix(tag.Get("role"), "page-"), r.token && tag.Get("role") == "client-token":
		case named.Obj().Name() == "Tag": // package tags reads it
		case tag.Get("enum") != "" && !strings.Contains(tag.Get("enum"), ","): // it has only one valid value
		case r.read[f]:
			if sub := structOf(f.Type()); sub != nil {
				r.members(m, sub, path+name+".", g, above)
			}
		case r.refused[f]:
			g.refused = append(g.refused, path+name)
		case !r.kept[named]:
			g.ignored = append(g.ignored, path+name)
		}
	}
}

// structOf returns the wire struct that a member holds, alone or in a list.
func structOf(t types.Type) *types.Named {
	switch t := t.(type) {
	case *types.Pointer:
		return structOf(t.Elem())
	case *types.Slice:
		return structOf(t.Elem())
	case *types.Named:
		if pkg := t.Obj().Pkg(); pkg != nil && strings.HasSuffix(pkg.Path(), "/wire") {
			return t
		}
	}
	return nil
}
