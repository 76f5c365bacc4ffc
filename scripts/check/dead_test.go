package check

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// alive are the names that no code of the product uses and that stay, with why.
// A type, or a package, speaks for all that is in it.
var alive = map[string]string{
	"api/admin":                           "fields are read by who asks the socket: eucad's JSON output",
	"api/cloudformation.stackPolicy":      "a policy may have these members, and no others",
	"api/cloudformation.statement.Sid":    "as stackPolicy",
	"api/cloudformation/resource":         "TestCoverage reads Operation.Like",
	"api/console/ui":                      "fields are read by its templates",
	"api/console/ui.Chart":                "its template calls its methods",
	"api/console/ui.Frame.Help":           "a template calls it",
	"roles/frontend/notify.message":       "its recipients read it, as JSON",
	"api/console/stream":                  "fields are read by its template, and by the page's script",
	"api/console/resourcemap":             "fields are read by its template",
	"api/cloudformation.Failure":          "eucad explain --json prints it",
	"api/console/dashboard":               "fields are read by its templates",
	"roles/peer/volume.task.Restarts":     "a server of version 0.11.0 reads it",
	"roles/plan.NodeHello.Balancers":      "a front end of version 0.11.0 reads it",
	"roles/plan.ClusterHello.Shares":      "a front end of version 0.11.0 reads it",
	"scripts/browser":                     "tests of two packages drive Chromium with it",
	"api/events.event":                    "fields are read by targets, as JSON",
	"api/imds":                            "fields are read by who parses the signed document, as ASN.1",
	"api/lambda.statement":                "fields are read by who parses the policy",
	"api/messaging.Document":              "fields are read by who parses the policy",
	"api/ssm/channel":                     "fields are read by the agent and the plugin, as JSON",
	"api/ssm/managed.channelRequest":      "agents send these members",
	"api/ssm/managed.pollRequest":         "agents send these members",
	"api/ssm/managed.pollResponse":        "fields are read by agents, as JSON",
	"api/sns.envelope":                    "fields are read by subscribers, as JSON",
	"store/cloud.Fleet.LacksSpot":         "a query reads it",
	"store/cloud.Transfer.Hashes":         "a query reads it",
	"api/s3":                              "fields are read by who parses the answers, which are XML",
	"api/authz":                           "fields are read by who decodes a denial, which is JSON",
	"api/service":                         "what services are given, whether or not today's need it",
	"api/query.AppendBlob":                "the conformance test generates encoders for all of EC2",
	"roles/frontend.FrontEnd.Services":    "docs/reference/actions.md is generated from it",
	"store/cloud.Limits.Change":           "tests set EC2's limits by it",
	"store.DB.StatementCounts":            "TestHotPathsScanNoTable reads them",
	"store/sql/sqlite.Counts":             "TestHotPathsScanNoTable reads them",
	"api/admin.InProcess":                 "the tests of api/integration/growth run commands with it",
	"store/sql/sqlite.Trace":              "the tests of api/integration/growth count with it",
	"hyper/disk/ovf.envelope.XMLName":     "encoding/xml reads it",
	"hyper/libvirt.note.XMLName":          "encoding/xml reads it",
	"hyper/libvirt.qmpOrder":              "QEMU reads it",
	"hyper/sim":                           "its knobs are turned by tests",
	"net/guard.conn.CloseWrite":           "http.Server asks a connection for it",
	"net/link.NSOf":                       "tests look into a process's network",
	"net/link.NewNS":                      "tests play in networks of their own",
	"net/nft.Compile":                     "the rules in nft's own words, which golden files hold",
	"net/sim":                             "its knobs are turned by tests",
	"roles/peer/gossip.Gossip.Changes":    "tests wait by it until gossip has arrived",
	"roles/peer/gossip.Gossip.Losses":     "a test of many hosts counts false alarms by it",
	"roles/peer.Via":                      "a test sees by it that a head cannot call in its own nodes' name unseen",
	"roles/plan.FrontEnd.Name":            "operators read it in a host's kept welcome",
	"roles/peer/volume.Member":            "its methods are called as those of a Movable",
	"store/block.Server.Describe":         "called as that of a volume.Movable",
	"store/block.Server.Move":             "called as that of a volume.Pools",
	"store/cloud/place.hardware":          "its values are only compared",
	"store/block.Server.Prefetch":         "called as that of a volume.Movable",
	"store/block.Server.Release":          "called as that of a volume.Movable",
	"store/sql/postgres.Database.Through": "tests break connections by it",
	"store.Migrate":                       "tests prepare the database that they copy",
	"roles/command/pxe":                   "fields are read by its templates",
	"roles/replay.Down":                   "fields are read by the report's template",
	"roles/replay.Estimate.StdDev":        "eucad replay --json prints it",
	"roles/replay.Input.Kind":             "eucad replay --json prints it",
	"roles/replay/report":                 "fields are read by its template",
	"store/cloud.Decision":                "eucad explain converts it to its JSON type",
	"roles/sim":                           "tests play with the cloud beyond what --hypervisor sim needs of it",
	"store.Noun.Describe":                 "scripts/check asks each noun for it",
	"store.Noun.NotForHosts":              "scripts/check asks each noun for it",
	"store.Noun.NotLimited":               "the store's tests ask each noun for it",
	"store/base/clock.WithWall":           "simulates a clock that is set wrong",
	"store/cloud/audit":                   "fields are read by who parses the trail, which is JSON",
	"api/autoscaling.activityDetails":     "fields are read by clients, as JSON",
	"store/cloud/place.fixed":             "starlark calls it, by the types that embed it",

	"hyper/libvirt.machines.RemoveSockets": "called as that of a Hypervisor, which embeds it",
}

// TestNamesAreUsed finds what nothing but tests uses: functions, methods, types,
// constants, variables and fields. The compiler and staticcheck see it of
// variables and of names that are not exported; of the others only somebody who
// has all packages before him.
func TestNamesAreUsed(t *testing.T) {
	t.Parallel()
	c := load(t)
	tests := c.namedInTests()
	spoken := map[string]bool{}
	for o, name := range c.unused() {
		by := name
		for by != "" && alive[by] == "" {
			by = by[:max(0, strings.LastIndexAny(by, "."))]
		}
		spoken[by] = true
		_, field := o.(*types.Var)
		pkg := !strings.Contains(path.Base(by), ".")
		if by == "" || pkg && !field && !tests[o.Name()] {
			t.Errorf("%s: nothing but tests uses %s: take it out, or say in dead_test.go why it stays", c.place(o.Pos()), name)
		}
	}
	for name := range alive {
		if !spoken[name] {
			t.Errorf("%s is used, or is no more: take it out of the list of what stays", name)
		}
	}
}

// place names a position as an editor takes it, from the module's folder.
func (c *code) place(pos token.Pos) string {
	p := c.fset.Position(pos)
	if rel, err := filepath.Rel(c.root, p.Filename); err == nil {
		p.Filename = rel
	}
	return p.String()
}

// namedInTests returns all identifiers of tests.
func (c *code) namedInTests() map[string]bool {
	names := map[string]bool{}
	for _, u := range c.packages {
		files := u.testFiles
		if u.forTests() {
			files = append(files, u.files...)
		}
		for _, f := range files {
			ast.Inspect(f, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok {
					names[id.Name] = true
				}
				return true
			})
		}
	}
	return names
}

// forTests tells whether a package is there for tests alone: hypertest, peertest.
func (u *unit) forTests() bool { return strings.HasSuffix(u.path, "test") || u.path == "scripts/tier" }

// unused returns the names that are declared by hand and that no code uses, each
// with its package and, of fields and methods, its type.
func (c *code) unused() map[types.Object]string {
	used := c.used()
	called := c.interfaces(used)
	out := map[types.Object]string{}
	note := func(o types.Object, name string) {
		if !used[o] && o.Name() != "_" && o.Name() != "main" {
			out[o] = name
		}
	}
	for _, u := range c.packages {
		if u.forTests() {
			continue
		}
		for _, name := range u.types.Scope().Names() {
			o := u.types.Scope().Lookup(name)
			if strings.HasSuffix(c.fset.Position(o.Pos()).Filename, ".gen.go") {
				continue
			}
			full := u.path + "." + name
			note(o, full)
			named, ok := o.Type().(*types.Named)
			if _, isType := o.(*types.TypeName); !ok || !isType {
				continue
			}
			for m := range named.Methods() {
				if !called.by(named, m) {
					note(m, full+"."+m.Name())
				}
			}
			switch t := named.Underlying().(type) {
			case *types.Struct:
				for f := range t.Fields() {
					if !f.Embedded() {
						note(f, full+"."+f.Name())
					}
				}
			case *types.Interface:
				for m := range t.ExplicitMethods() {
					if !called.by(named, m) {
						note(m, full+"."+m.Name())
					}
				}
			}
		}
	}
	return out
}

// used returns all that the product's code names, but where it only gives a
// field a value. Who compares structs, converts them to another type or makes
// them keys of a map uses all of their fields.
func (c *code) used() map[types.Object]bool {
	used := map[types.Object]bool{}
	var whole func(t types.Type)
	whole = func(t types.Type) {
		if s, ok := t.Underlying().(*types.Struct); ok {
			for f := range s.Fields() {
				used[f.Origin()] = true
				whole(f.Type())
			}
		}
	}
	for _, tv := range c.info.Types {
		if m, ok := tv.Type.Underlying().(*types.Map); ok {
			whole(m.Key())
		}
	}
	for _, u := range c.packages {
		if u.forTests() {
			continue
		}
		for _, f := range u.files {
			set := map[*ast.Ident]bool{}
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BinaryExpr:
					if n.Op == token.EQL || n.Op == token.NEQ {
						whole(c.info.TypeOf(n.X))
					}
				case *ast.CallExpr:
					if c.info.Types[n.Fun].IsType() && len(n.Args) == 1 {
						whole(c.info.TypeOf(n.Args[0]))
					}
				case *ast.KeyValueExpr:
					if id, ok := n.Key.(*ast.Ident); ok {
						set[id] = true
					}
				case *ast.AssignStmt:
					for _, e := range n.Lhs {
						if s, ok := e.(*ast.SelectorExpr); ok {
							set[s.Sel] = true
						}
					}
				case *ast.Ident:
					o := c.info.Uses[n]
					if v, ok := o.(*types.Var); o != nil && !(ok && v.IsField() && set[n]) {
						used[origin(o)] = true
					}
				}
				return true
			})
		}
	}
	return used
}

// interfaces are those whose methods somebody calls without naming the type, by
// the name of the method.
type interfaces map[string][]*types.Interface

// interfaces returns ours, of which only methods that are called count, and
// those of the packages that ours import.
func (c *code) interfaces(used map[types.Object]bool) interfaces {
	out := interfaces{}
	add := func(t types.Type, ours bool) {
		i, ok := t.Underlying().(*types.Interface)
		if !ok {
			return
		}
		for m := range i.Methods() {
			if !ours || used[m] || !strings.HasPrefix(m.Pkg().Path(), module) {
				out[m.Name()] = append(out[m.Name()], i)
			}
		}
	}
	seen := map[*types.Package]bool{}
	scope := func(p *types.Package, ours bool) {
		if seen[p] {
			return
		}
		seen[p] = true
		for _, name := range p.Scope().Names() {
			if o, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
				add(o.Type(), ours)
			}
		}
	}
	for _, u := range c.packages {
		scope(u.types, true)
		for _, p := range u.types.Imports() {
			scope(p, strings.HasPrefix(p.Path(), module))
		}
	}
	for e, tv := range c.info.Types {
		if _, ok := e.(*ast.InterfaceType); ok {
			add(tv.Type, true)
		}
	}
	add(types.Universe.Lookup("error").Type(), false)
	return out
}

// byName are methods that the standard library looks for by interfaces that have
// no name, or that none of our packages imports.
var byName = []string{"Is", "Unwrap", "FlushError", "MarshalText", "UnmarshalText"}

// by tells whether a method is one of an interface that its type implements, by
// the names of all methods: that holds of generic interfaces too.
func (all interfaces) by(named *types.Named, m *types.Func) bool {
	t := types.Type(named)
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	has := types.NewMethodSet(t)
	return slices.Contains(byName, m.Name()) || slices.ContainsFunc(all[m.Name()], func(i *types.Interface) bool {
		for im := range i.Methods() {
			if has.Lookup(im.Pkg(), im.Name()) == nil {
				return false
			}
		}
		return true
	})
}

// A variable that is called like a builtin takes the builtin away from those who
// write the next lines.
func TestBuiltinsKeepTheirNames(t *testing.T) {
	t.Parallel()
	c := load(t)
	for id, o := range c.info.Defs {
		v, ok := o.(*types.Var)
		if ok && !v.IsField() && types.Universe.Lookup(id.Name) != nil {
			t.Errorf("%s: %s is a builtin's name", c.place(id.Pos()), id.Name)
		}
	}
}
