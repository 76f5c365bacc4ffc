package check

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// hostLibraries talk to this host's kernel.
var hostLibraries = []string{
	"github.com/google/nftables", "github.com/mdlayher/", "github.com/jsimonetti/rtnetlink",
	"github.com/vishvananda/netlink",
	"eucad/net/linux", "eucad/net/link", "eucad/net/nft",
}

// What decides about a cloud, or plays one, knows hosts by their plans and
// reports alone: it runs where there is no nftables and no netlink, and where
// nobody is root.
func TestDecidersLinkNoHost(t *testing.T) {
	deciders := []string{"api/...", "store/...", "net/fabric", "net/sim", "roles/plan", "roles/frontend/control",
		"roles/frontend/deliver", "roles/frontend/rescue", "roles/frontend"}
	for _, d := range deciders {
		cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{.ImportPath}}", "./"+d)
		cmd.Dir = "../.."
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(fmt.Errorf("go list %s: %w", d, err))
		}
		for dep := range strings.Lines(string(out)) {
			dep = strings.TrimSpace(dep)
			for _, lib := range hostLibraries {
				if dep == lib || strings.HasPrefix(dep, strings.TrimSuffix(lib, "/")+"/") {
					t.Errorf("%s links %s", d, dep)
				}
			}
		}
	}
}
