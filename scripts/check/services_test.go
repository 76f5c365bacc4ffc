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
		if calls++; user != "store/schema" {
			t.Errorf("%s: call schema.%s: store.%[2]s leaves out the tables of services", c.place(id.Pos()), o.Name())
		}
	})
	if calls < 2 {
		t.Errorf("%d calls were found: the test does not see store/schema's", calls)
	}
}

// coreUsers are the folders of api that may use the tables and rules of package store itself.
var coreUsers = map[string]string{
	"admin":       "the operator's API covers the whole cloud",
	"autoscaling": "launches and terminates instances in its own transactions",
	"cost":        "reports the usage ledger",
	"diskkey":     "chooses the keys of EC2's disks",
	"dlm":         "makes and deletes snapshots and images in its own transactions",
	"ebs":         "reads and writes EC2's snapshots",
	"ec2":         "they are its own",
	"s3":          "looks for accounts that are being deleted",
	"service":     "keeps the audit trail and client tokens for all",
}

// sharedMethods are the methods of transactions that every service may call.
var sharedMethods = []string{"Allow", "Audit", "Limits", "Meter", "Now", "Quotas", "RestoredAt", "Seal", "Unseal",
	"Used"}

// borrowed are the further names that a service or package may use: "iam" stands for all of store/module/iam.
var borrowed = map[string][]string{
	// Root keys are older than IAM.
	"iam": {"store.AccessKeys", "store.AccessKeysOf", "store.NewUserKey", "elb.CertificateUsers"},
	"sts": {"store.AccessKeys", "iam"}, // it issues the credentials of IAM's roles

	// It decides in its own transaction, whatever the caller may see. A setting holds the cloud's CA.
	"acm": {"elb.CertificateUsers", "elb.CheckCertificateNames", "route53", "store.Setting", "store.PutSetting"},

	// Operator commands have no caller.
	"ssm":              {"kms.Verify", "kms.Check", "kms.ErrDeleted", "kms.ParseCiphertext", "kms.KeyID"},
	"logs":             {"kms.Verify", "kms.Check", "kms.ParseCiphertext", "kms.KeyID"},
	"store/module/sqs": {"kms.Check", "kms.Context"},
	"secretsmanager":   {"kms.Verify", "kms.Check", "kms.ErrDeleted", "kms.ParseCiphertext", "kms.KeyID"},

	"store/module/sns": {"store.Setting", "store.PutSetting"}, // the cloud's signing key

	// As with AWS's service-linked role, these need no permission of the caller's.
	"autoscaling": {"cloudwatch", "elb", "outbox", "iam.FindEntityByARN", "iam.AccountID", "iam.LinkedService"},

	// An alarm's actions commit with its state. EC2's API has no action that recovers an instance.
	"cloudwatch": {"outbox", "store.Changes", "store.CheckAccountActive", "store.Instances", "store.RecoverInstance",
		"store.Strict"},

	// The outbox is shared. It asks whether an account has rules, and reads its own rows even if they are damaged.
	"outbox":   {"events.KindRule", "store.Column", "store.HasRows"},
	"delivery": {"outbox"},
	"dlm":      {"outbox"},
	"events":   {"outbox", "store.Column"},
	"api/s3":   {"outbox"},

	// Its loop waits for suspended accounts, and must not take a damaged row for a deleted resource.
	"cloudformation": {"outbox", "store.CheckAccountActive", "store.Column", "store.Strict"},

	// These use pure functions only. They have no transaction.
	"api/cloudformation/types/elbv2": {"elb"},
	"api/cloudformation/types/iam":   {"iam.MFACode"},

	"api/cloudformation/cfntest": {"store.Tags"}, // lists what an account owns, for tests

	"elbv2": {"elb"}, // two APIs of one service

	// Nodes are EC2's interfaces, and use certificates without a caller. Those must not name others' domains.
	"store/module/elb": {"store", "acm", "iam", "route53"},

	// AWS's service-linked role looks these up, so the caller needs no permission in EC2.
	"api/elb": {"store.DefaultVpc", "store.GroupName", "store.Instances", "store.SubnetsOfVpc"},

	"api/console/balancer": {"elb"}, // the types of its Sources; it has no transaction

	"connect": {"store.Instances", "store.Tags"}, // its permission is on an instance, and needs no other

	"route53": {"store.Vpcs"}, // it requires ec2:DescribeVpcs for that

	"api/service/servicetest": {"iam"}, // adds users for tests

	// They establish who the caller is. The console's pages may read no table.
	"api/console/login":   {"iam", "store.AccessKey", "store.AccountAsTyped"},
	"api/console/session": {"iam", "store.AccessKeys"},
}

// A service that read another's tables would bypass its permissions and its audit trail.
func TestServicesKeepToTheirTables(t *testing.T) {
	t.Parallel()
	c := load(t)
	isModule := func(name string) bool {
		return slices.ContainsFunc(schema.Modules(), func(m store.Module) bool { return m.Name == name })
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
		foreign := ownerLayer == "store" && isModule(ownerName) && ownerName != name && name != "admin"
		if owner == "store" && coreUsers[name] == "" {
			v, ok := o.(*types.Var)
			table := ok && !v.IsField() && strings.Contains(v.Type().String(), "store.Table[")
			rule := receiver(o) == "Rx" || receiver(o) == "Tx"
			foreign = table && o.Name() != "Accounts" || rule && !slices.Contains(sharedMethods, o.Name())
		}
		may := slices.Concat(borrowed[name], borrowed[user])
		if foreign && !slices.Contains(may, path.Base(owner)) && !slices.Contains(may, path.Base(owner)+"."+o.Name()) {
			t.Errorf("%s: %s.%s belongs to another service: use service.Call", c.place(id.Pos()), path.Base(owner), o.Name())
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
			if !strings.HasPrefix(string(n.Kind), m.Name+"_") {
				t.Errorf("table %s must be named %s_…", n.Kind, m.Name)
			}
		}
	}
}
