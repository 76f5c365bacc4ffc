package check

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"eucad/store/base/textfile"
)

// dialing matches the names that open a connection, or that would with their defaults.
var dialing = regexp.MustCompile(`^(.*\.(Dial(Context|IP|TCP|Timeout|TLS|UDP|WithDialer)?|(Default)?Dialer)|` +
	`net/http\.(Client|Transport|DefaultClient|DefaultTransport|Get|Head|Post|PostForm)|` +
	`net/http/httputil\.(NewSingleHost)?ReverseProxy|net/smtp\.SendMail|.*/http2\.Transport|` +
	`.*/dns\.(Client|Exchange(Context)?)|(syscall|.*/unix)\.Connect)$`)

// dialers returns what a file uses to open network connections. Unix and netlink sockets do not count.
func dialers(t *testing.T, src []byte) []string {
	f, err := parser.ParseFile(token.NewFileSet(), "", src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	imports, found := map[string]string{}, map[string]bool{}
	for _, spec := range f.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		if spec.Name != nil {
			imports[spec.Name.Name] = name
		} else if !strings.HasSuffix(name, "netlink") {
			imports[path.Base(name)] = name
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			return !slices.ContainsFunc(n.Args, func(arg ast.Expr) bool {
				network, ok := arg.(*ast.BasicLit)
				return ok && network.Value == `"unix"`
			})
		case *ast.StarExpr: // a pointer's type makes nothing
			_, isName := n.X.(*ast.SelectorExpr)
			return !isName
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && imports[pkg.Name] != "" {
				if name := imports[pkg.Name] + "." + n.Sel.Name; dialing.MatchString(name) {
					found[name] = true
				}
			}
		}
		return true
	})
	return slices.Sorted(maps.Keys(found))
}

// TestTenantsConnectThroughTheGuard keeps a new feature from lending a host's place in the site's network to tenants.
func TestTenantsConnectThroughTheGuard(t *testing.T) {
	t.Parallel()
	list, err := textfile.Read("testdata/dialers.txt")
	if err != nil {
		t.Fatal(err)
	}
	allowed := map[string]bool{}
	for _, line := range list.Lines() {
		allowed[line.Text] = true
	}
	exempt := regexp.MustCompile(`^scripts/|^roles/testguest/agent/|test(data)?/|_test\.go$`)
	handWritten(t, func(name string, src []byte) {
		if exempt.MatchString(name) {
			return
		}
		if used := dialers(t, src); len(used) > 0 {
			if !allowed[name] {
				t.Errorf("%s uses %s: if a tenant chooses the destination, use outbound.Guard or Reach.Dial; if not, list "+
					"the file in %s", name, strings.Join(used, " and "), list.Name)
			}
			delete(allowed, name)
		}
	})
	for name := range allowed {
		t.Errorf("%s: remove the outdated entry %s", list.Name, name)
	}
}

func TestDialersAreFound(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]string{
		`web.Get(url)`:          "net/http.Get",
		`(&web.Client{}).Do(r)`: "net/http.Client",
		`new(net.Dialer).DialContext(ctx, "tcp", to)`:   "net.Dialer",
		`tls.Dial("tcp", to, nil)`:                      "crypto/tls.Dial",
		`new(net.Dialer).DialContext(ctx, "unix", to)`:  "",
		`func(c *web.Client) { reach.Dial(ctx, to) }()`: "",
	} {
		src := `package p; import ("crypto/tls"; "net"; web "net/http"); func f() { ` + code + ` }`
		if got := strings.Join(dialers(t, []byte(src)), " "); got != want {
			t.Errorf("%s uses %q, want %q", code, got, want)
		}
	}
}
