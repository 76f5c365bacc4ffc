package check

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/schema"
)

// eachUse calls f with every package-level name or method of ours that another package uses.
func (c *code) eachUse(f func(user string, id *ast.Ident, o types.Object, owner string)) {
	for _, u := range c.packages {
		for _, file := range u.files {
			ast.Inspect(file, func(n ast.Node) bool {
				id, _ := n.(*ast.Ident)
				if o := c.info.Uses[id]; o != nil && o.Pkg() != nil && o.Pkg() != u.types {
					if owner, ours := strings.CutPrefix(o.Pkg().Path(), module); ours {
						f(u.path, id, o, owner)
					}
				}
				return true
			})
		}
	}
}

// receiver returns the name of the type that o is a method of, or "".
func receiver(o types.Object) string {
	f, ok := o.(*types.Func)
	if !ok || f.Signature().Recv() == nil {
		return ""
	}
	t := f.Signature().Recv().Type()
	if p, ok := t.(*types.Pointer); ok {
		t = p.Elem()
	}
	if named, ok := t.(*types.Named); ok {
		return named.Obj().Name()
	}
	return "interface"
}

func TestOnlySchemaOpensTheStore(t *testing.T) {
	t.Parallel()
	c := load(t)
	calls := 0
	c.eachUse(func(user string, id *ast.Ident, o types.Object, owner string) {
		if owner != "store" || receiver(o) != "" || o.Name() != "Open" && o.Name() != "Check" {
			return
		}
		if calls++; user != "store/schema" && user != "store/storetest/moduletest" {
			t.Errorf("%s: call schema.%s: store.%[2]s leaves out the tables of services", c.place(id.Pos()), o.Name())
		}
	})
	if calls < 2 {
		t.Errorf("%d calls were found: the test does not see store/schema's", calls)
	}
}

// engineFile returns the name of the file of package store that declares o, or "".
func (c *code) engineFile(o types.Object) string {
	if o.Pkg().Path() != module+"store" {
		return ""
	}
	return path.Base(c.fset.File(o.Pos()).Name())
}

// SQL bypasses the tables' hooks and the change feed, and a module's state is private.
func TestOnlyModulesUseSQL(t *testing.T) {
	t.Parallel()
	c := load(t)
	uses := map[string]int{"sql.go": 0, "state.go": 0}
	c.eachUse(func(user string, id *ast.Ident, o types.Object, _ string) {
		file := c.engineFile(o)
		if _, restricted := uses[file]; !restricted {
			return
		}
		if uses[file]++; !strings.HasPrefix(user, "store/module/") && !strings.HasSuffix(user, "test") {
			t.Errorf("%s: only modules may use %s: add a function to one in store/module", c.place(id.Pos()), o.Name())
		}
	})
	for file, n := range uses {
		if n == 0 {
			t.Errorf("no use of store/%s was found: has it been renamed?", file)
		}
	}
}

// keptByEngine names the services whose rows the engine holds, by its files.
var keptByEngine = map[string]string{"access_key.go": "iam", "tag.go": "ec2"}

// borrowed are the further names that a service or package may use: "iam" stands for all of store/module/iam.
var borrowed = map[string][]string{
	"iam": {"elb.CertificateUsers"},
	"sts": {"iam"}, // it issues the credentials of IAM's roles

	"api/service": {"store.AccessKeys"}, // background work follows the key that requested it

	// It decides in its own transaction, whatever the caller may see.
	"acm": {"elb.CertificateUsers", "elb.CheckCertificateNames", "route53"},

	// Operator commands have no caller.
	"ssm":              {"kms.Verify", "kms.Check", "kms.ErrDeleted", "kms.ParseCiphertext", "kms.KeyID"},
	"logs":             {"kms.Verify", "kms.Check", "kms.ParseCiphertext", "kms.KeyID"},
	"store/module/sqs": {"kms.Check", "kms.Context"},
	"secretsmanager":   {"kms.Verify", "kms.Check", "kms.ErrDeleted", "kms.ParseCiphertext", "kms.KeyID"},

	// An owned secret is rotated without a caller, as with AWS's grant.
	"api/secretsmanager": {"kms.FindKey", "kms.CheckEnabled", "kms.Encrypt"},

	// AWS's service-linked role looks networks up, so the caller needs no permission in EC2.
	"api/rds": {"ec2.DefaultVpc", "ec2.EnsureGuestCA", "ec2.GroupByName", "ec2.Groups", "ec2.GuestCA", "ec2.Subnets",
		"ec2.SubnetsOfVpc"},

	// A database's volumes and snapshots are those of its account's companion, which makes no calls.
	"store/module/rds": {"ec2", "outbox", "store.Tags", "store.PutTag", "store.DeleteTag"},
	"api/serviceguest": {"kms.KindKey"},
	"api/rds/monitor":  {"logs.MaxEvents", "logs.Event", "logs.Position", "logs.Time", "logs.Stream", "logs.Message"},

	"ebs":     {"ec2"},           // reads and writes EC2's snapshots
	"diskkey": {"ec2"},           // chooses the keys of EC2's disks
	"dlm":     {"ec2", "outbox"}, // a run commits together with its snapshots

	// As with AWS's service-linked role, these need no permission of the caller's.
	"autoscaling": {"cloudwatch", "ec2", "elb", "outbox", "iam.FindEntityByARN", "iam.AccountID", "iam.LinkedService"},

	// An alarm's actions commit with its state. EC2's API has no action that recovers an instance.
	"cloudwatch": {"outbox", "ec2.KindInstance", "ec2.Instances", "ec2.RecoverInstance"},

	// The outbox is shared. It asks whether an account has rules.
	"outbox":           {"events.KindRule"},
	"store/module/ec2": {"outbox", "events.KindRule", "rbin", "store.NewAccessKey"}, // a key is for an adopted account
	"delivery":         {"outbox"},
	"events":           {"outbox"},
	"api/s3":           {"outbox"},
	"cloudformation":   {"outbox"},

	"api/acm":                     {"outbox", "events.KindRule"},
	"store/module/kms":            {"outbox"},
	"store/module/secretsmanager": {"outbox"},

	"store/module/rbin": {"outbox", "store.Tags"}, // rules select EC2's resources by their tags

	// These use pure functions only. They have no transaction.
	"api/cloudformation/types/elbv2": {"elb"},
	"api/cloudformation/types/iam":   {"iam.MFACode"},

	"api/cloudformation/cfntest": {"store.Tags"}, // lists what an account owns, for tests

	"elbv2": {"elb"}, // two APIs of one service

	// Nodes are EC2's interfaces, and use certificates without a caller. Those must not name others' domains.
	"store/module/elb": {"ec2", "acm", "iam", "route53"},

	// AWS's service-linked role looks these up, so the caller needs no permission in EC2.
	"api/elb": {"ec2.DefaultVpc", "ec2.GroupName", "ec2.Instances", "ec2.SubnetsOfVpc"},

	// Pages have no transaction. They use the types of their Sources and of the admin API's answers, and quotas' labels.
	"api/console/balancer":   {"elb"},
	"api/console/scaling":    {"elb"},
	"api/console/webservice": {"elb"},
	"api/console/operator":   {"ec2"},
	"api/console/search": {"route53.ParseRecordID", "route53.Record", "route53.ZoneID", "route53.Set", "route53.ID",
		"ssm.ResourceID"}, // the IDs of rows, which the change feed names
	"api/console/quota": {"elb.Module", "acm.Module", "route53.Module"},

	// Its permissions are on instances. It explains from their networks why an agent cannot connect.
	"api/ssm/managed": {"ec2", "outbox", "store.Tags", "store.AccessKeys"},
	"api/ssm":         {"outbox"},

	"serviceguest": {"ec2"}, // its guests are instances, of accounts that make no calls

	// The events that they send with service.Call, and the limits of a request.
	"api/delivery": {"logs.Event", "logs.Stream", "logs.Time", "logs.Message", "logs.Size", "logs.MaxEvents",
		"logs.MaxBytes", "logs.NotFound", "logs.AlreadyExists"},
	"api/lambda": {"logs.Event", "logs.Position", "logs.Stream", "logs.Time", "logs.Message", "logs.Size"},

	"connect": {"ec2.Instances", "store.Tags"}, // its permission is on an instance, and needs no other

	// A zone's association requires ec2:DescribeVpcs. A name in a VPC has one owner, whatever the caller may see.
	"route53":       {"ec2.Vpcs", "ec2.EndpointsOfVpc"},
	"api/ec2/route": {"route53.HasZoneOfService"},

	"api/service/servicetest": {"iam", "ec2.Instances", "console", "cloudwatch.CheckPublished"}, // sets tests up

	// They establish who the caller is. The console's pages may read no table.
	"api/console/login":   {"iam"},
	"api/console/session": {"iam"},
}

// A service that read another's tables would bypass its permissions and its audit trail.
func TestServicesKeepToTheirTables(t *testing.T) {
	t.Parallel()
	c := load(t)
	isModule := func(name string) bool {
		return slices.ContainsFunc(schema.Modules(), func(m store.Module) bool { return m.Name == name && m.Tables != nil })
	}
	split := func(pkg string) (layer, name string) {
		layer, name, _ = strings.Cut(strings.Replace(pkg, "store/module/", "store/", 1), "/")
		name, _, _ = strings.Cut(name, "/")
		return layer, name
	}
	c.eachUse(func(user string, id *ast.Ident, o types.Object, owner string) {
		layer, name := split(user)
		if layer != "api" && (layer != "store" || !isModule(name)) {
			return
		}
		ownerLayer, ownerName := split(owner)
		pkg := path.Base(owner)
		if service := keptByEngine[c.engineFile(o)]; service != "" {
			ownerName = service
		}
		foreign := ownerLayer == "store" && isModule(ownerName) && ownerName != name && name != "admin"
		may := slices.Concat(borrowed[name], borrowed[user])
		if foreign && !slices.Contains(may, ownerName) && !slices.Contains(may, pkg+"."+o.Name()) {
			t.Errorf("%s: %s.%s belongs to another service: use service.Call", c.place(id.Pos()), pkg, o.Name())
		}
	})
}

func TestModulesAreComplete(t *testing.T) {
	t.Parallel()
	core := len(store.Nouns())
	for _, m := range schema.Modules() {
		if m.ARN == nil {
			t.Errorf("module %s has no ARN function, which the audit trail needs", m.Name)
		}
		for _, n := range store.Nouns(m)[core:] {
			if !strings.HasPrefix(string(n.Kind), m.Name+"_") && m.Name != "ec2" { // its tables are older than the rule
				t.Errorf("table %s must be named %s_…", n.Kind, m.Name)
			}
		}
	}
}
