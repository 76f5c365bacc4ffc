package check

import (
	"regexp"
	"strings"
	"testing"
)

const (
	// Every package may import the leaves.
	leaves = "store/base|store/cloud/uefi|" +
		"hyper/attach|net/(balancer$|balancer/stats|dns/(hosted|record)|guard|sockbuf|stale)"

	pipeline = "api/(authz|catalog|policy|protocol|query|service|sigv4|throttle)"
)

// The first rule that matches a package says what it may import of ours. A pattern includes the folders below it,
// unless it ends in $. OWN is the folder that the rule matched.
var rules = []struct{ pkg, may, why string }{
	{`.*test$|\.|roles$|roles/(host|sim|command|replay)`, ".*", "they assemble the rest"},
	{leaves + "|store/cloud", "store/cloud", "nearly everything imports them"},
	{"store|hyper|net", "OWN", "records, hypervisors and networks know neither each other nor their users"},
	{pipeline, pipeline + "|store$|store/cloud", "the pipeline knows no service"},
	{"api/(admin|console)", "api|store", "they cover all services, but know no host"},
	{"api/autoscaling", "OWN|" + pipeline + "|api/([^/]+/wire|delivery|ec2/(action|fleet|instance|template))|store",
		"groups launch as fleets do, in their own transactions"},
	{"api/dlm", "OWN|" + pipeline + "|api/ec2/(action|image|permission|volume|wire)|store",
		"a run commits together with its snapshots"},
	{"api/[^/]+", "OWN|" + pipeline +
		"|api/([^/]+/wire|delivery|diskkey|messaging|pattern|iam/(directory|policydoc))|store",
		"a service reaches another through service.Call"},
	{"roles/frontend/localdisk", "roles/(node|peer)|store|hyper$|hyper/disk", "it has both ends of a disk's migration"},
	{"roles/frontend", "OWN|roles/(config|loop|peer|plan|command/catalog)|api|store|hyper$|hyper/disk|net/(fabric|dns/probe)",
		"hosts are peers of the front end"},
	{"roles/[^/]+", "OWN|roles/(loop|peer|plan|node/lend)|store/(block|cloud$|cloud/(authority|place))|hyper$|net/fabric",
		"heads and nodes follow plans, with the drivers that they are given and without the database"},
}

func TestImports(t *testing.T) {
	t.Parallel()
	folders := func(pattern string) *regexp.Regexp { return regexp.MustCompile("^(" + pattern + ")(?:/|$)") }
	imports := importsOf(t)
	for _, r := range rules {
		for pkg, list := range imports {
			if own := folders(r.pkg).FindStringSubmatch(pkg); own != nil {
				delete(imports, pkg)
				may := folders(leaves + "|" + strings.ReplaceAll(r.may, "OWN", own[1]))
				for _, imp := range list {
					if !may.MatchString(imp) {
						t.Errorf("%s may not import %s: %s", pkg, imp, r.why)
					}
				}
			}
		}
	}
	for pkg := range imports {
		t.Errorf("%s is outside the top-level folders", pkg)
	}
}
