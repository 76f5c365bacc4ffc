package check

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	// Every package may import the leaves.
	leaves = "store/base|store/cloud/uefi|store/sql/rowjson|" +
		"hyper/(attach|control|selinux)|" +
		"net/(balancer$|balancer/stats|dns/(hosted|record)|guard|outbound|sockbuf|splice|stale)"

	// The store's engine, and what it may import.
	engine = "store$|store/(sql|cloud)"

	pipeline = "api/(authz|catalog|policy|protocol|query|service|sigv4|throttle)"
)

// The first rule that matches a package says what it may import of ours. A pattern includes the folders below it,
// unless it ends in $. OWN is the folder that the rule matched.
var rules = []struct{ pkg, may, why string }{
	{`.*test$|\.|roles$|roles/(host|sim|command|replay)`, ".*", "they assemble the rest"},
	{"store/(base|sql|cloud)", "OWN", "they are below the engine"},
	{leaves, "store/cloud", "nearly everything imports them"},
	{"store$", engine, "the engine knows no service"},
	{"store/(traffic|object|block)", "OWN|store/(sql|cloud)", "they keep data outside the store"},
	{"store/module/ec2", "OWN|" + engine + "|store/module/(outbox|events|deletion|rbin)",
		"others build on EC2, which only emits events and asks how long to keep deleted data"},
	{"store/module/(autoscaling|dlm|route53)", engine + "|store/module/ec2", "their rows refer to EC2's"},
	{"store/module/rds", engine + "|store/module/(ec2|outbox)", "a database has guests, volumes and snapshots"},
	{"store/module/elb", engine + "|store/module/(ec2|acm|iam|route53)", "a balancer has interfaces and certificates"},
	{"store/module/[^/]+", "OWN|" + engine + "|store/(traffic|module/(dedup|deletion|envelope|events|kms|outbox|series))",
		"a module uses only those that serve several services"},
	{"store/schema", engine + "|store/(module|traffic)", "it only lists the modules"},
	{"store/backup", "OWN|" + engine + "|store/(block|object|schema|traffic|module/(deletion|ec2|kms|rds))",
		"modules own their rules for restores"},
	{"hyper|net", "OWN", "hypervisors and networks know neither each other nor their users"},
	{pipeline, pipeline + "|store$|store/cloud", "the pipeline knows no service"},
	{"api/lambda/worker", "OWN", "it runs inside a guest"},
	{"api/(admin|console)", "api|store", "they cover all services, but know no host"},
	{"api/autoscaling", "OWN|" + pipeline + "|api/([^/]+/wire|delivery|ec2/(action|fleet|instance|template))|store",
		"groups launch as fleets do, in their own transactions"},
	{"api/dlm", "OWN|" + pipeline + "|api/ec2/(action|image|permission|volume|wire)|store",
		"a run commits together with its snapshots"},
	{"api/[^/]+", "OWN|" + pipeline +
		"|api/([^/]+/wire|delivery|diskkey|messaging|pattern|serviceguest|iam/(directory|policydoc))|store",
		"a service reaches another through service.Call"},
	{"roles/frontend/localdisk", "roles/(loop|node|peer)|store|hyper$|hyper/disk",
		"it has both ends of a disk's migration"},
	{"roles/testguest", "OWN|hyper/disk|net/dhcp/dhclient", "it runs inside a guest"},
	{"roles/supervisor", "OWN|api/lambda/worker|api/rds/(engine|server)|net/(dhcp/dhclient|link)",
		"it runs inside a guest"},
	{"roles/frontend",
		"OWN|roles/(config|loop|peer|plan|supervisor$|support|testguest|command/catalog)|" +
			"api|store|hyper$|hyper/disk|net/fabric",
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
		t.Errorf("%s has no rule for its imports: move it to a folder that has", pkg)
	}
}

// Otherwise a change to EC2's rules would recompile them.
func TestIndependentOfEC2(t *testing.T) {
	t.Parallel()
	imports, seen := importsOf(t), map[string]bool{}
	var visit func(pkg, chain string)
	visit = func(pkg, chain string) {
		if _, ok := imports[pkg]; !ok {
			t.Errorf("%s does not exist", chain)
		} else if pkg == "store/module/ec2" {
			t.Errorf("%s: remove one of these imports", chain)
		} else if !seen[pkg] {
			seen[pkg] = true
			for _, imp := range imports[pkg] {
				visit(imp, chain+" → "+imp)
			}
		}
	}
	for _, pkg := range []string{"api/s3", "api/sqs"} {
		visit(pkg, pkg)
	}
}

// A new service is added to two lists, and hooks do the rest. Secrets Manager is the example in docs/develop. Its
// console pages and stack types need only its wire types.
func TestSimpleServiceIsInTwoLists(t *testing.T) {
	t.Parallel()
	service := regexp.MustCompile(`^(api|store/module)/secretsmanager(/|$)`)
	var got []string
	c := load(t)
	c.eachUse(func(user string, id *ast.Ident, _ types.Object, owner string) {
		if service.MatchString(owner) && !service.MatchString(user) && path.Base(owner) != "wire" {
			file, _, _ := strings.Cut(c.place(id.Pos()), ":")
			got = append(got, file)
		}
	})
	slices.Sort(got)
	got = slices.Compact(got)
	if want := []string{"roles/frontend/services.go", "store/schema/schema.go"}; !slices.Equal(got, want) {
		t.Errorf("Secrets Manager is used in %v, want only %v: use a hook of store.Module or service.Service", got, want)
	}
}

// service.As applies no revocation, so a service that used it could keep working for leaked credentials.
func TestBackgroundWorkHasAnOrigin(t *testing.T) {
	t.Parallel()
	c := load(t)
	c.eachUse(func(user string, id *ast.Ident, o types.Object, owner string) {
		ownAccounts := user == "roles/replay" || user == "roles/frontend/selfcheck" // which have no credentials
		linkedRole := user == "api/rds/monitor"                                     // which nobody has passed
		exempt := user == owner || ownAccounts || linkedRole || strings.HasSuffix(user, "test")
		if owner == "api/service" && o.Name() == "As" && !exempt {
			t.Errorf("%s: use service.AsRequester or AsRole, with the origin of the work", c.place(id.Pos()))
		}
	})
}
