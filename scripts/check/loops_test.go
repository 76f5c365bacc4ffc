package check

import (
	"go/ast"
	"go/constant"
	"go/types"
	"maps"
	"testing"
)

// plainLoops say why each service.Loop is no service.Controller. New services use controllers.
var plainLoops = map[string]string{
	"auto scaling groups":          "it follows the change feed, and isolates and budgets each group itself",
	"stacks":                       "it keeps operations in memory, and isolates and budgets each stack itself",
	"spot":                         "it shares free capacity among all accounts' requests at once",
	"alarms":                       "it evaluates all alarms of a period together, under their accounts' budgets",
	"alarm history":                "it deletes by age, in batches of rows",
	"group metrics":                "it samples all groups once a minute, and changes nothing",
	"database metrics":             "it samples all databases once a minute, and changes nothing",
	"sessions":                     "its items are connections",
	"events of calls":              "its items are a queue in memory",
	"deliveries":                   "its items are in the messages database, with lanes for each account",
	"Drain":                        "it moves an outbox, in order, to the messages database",
	"queues":                       "its items are in the messages database",
	"message move tasks":           "its items are in the messages database",
	"metrics":                      "it saves all accounts' samples from memory",
	"metric compaction":            "its items are in the telemetry database",
	"logs":                         "its items are in the telemetry database",
	"encryption of old log events": "its items are in the telemetry database",
	"life cycles of objects":       "its items are in the object store",
	"buckets of deleted accounts":  "its items are in the object store",
	"S3 access logs":               "its items are buffers in memory",
	"flow logs":                    "its items are files",
	"images":                       "it collects files that accounts share",
	"stray function code":          "it collects files that have no row",
	"function logs":                "its items are buffers in memory",
	"event source mappings":        "each has a poller that waits for its queue, and applies the rules itself",
	"snapshot repair":              "it repairs blocks that accounts share",
	"usage":                        "it books all accounts into one ledger",
	"mail password":                "it checks a setting of the cloud",
}

// continuing says why a controller's items do not wait, by its name and the field.
var continuing = map[string]string{
	"KMS keys InDoubt":                "a rotation harms nothing, and a deletion waits for deletion.Horizon",
	"certificates Suspended":          "a certificate that expires meanwhile would fail after the resumption",
	"certificates InDoubt":            "clients compare a certificate's dates with their own clocks",
	"lifecycle policies Suspended":    "its step drops the runs",
	"lifecycle policies InDoubt":      "backups are never held; retention waits for deletion.Paused",
	"event schedules Suspended":       "its step drops the runs, so that none is made up for",
	"scheduled actions Suspended":     "its step drops the runs, so that none is made up for",
	"scheduled actions InDoubt":       "groups must still grow; what shrinks one waits, and so do its terminations",
	"associations Suspended":          "its step drops the runs, and says why in the association's status",
	"commands Suspended":              "its step cancels them",
	"commands InDoubt":                "they are clients' orders, or runs that have begun; their timeouts stand still",
	"subscriptions Suspended":         "a request for confirmation expires in any case",
	"subscriptions InDoubt":           "asking completes a client's order, and expiry waits for deletion.Paused",
	"alarm actions Suspended":         "its step drops them, and says why in the alarm's history",
	"alarm actions InDoubt":           "its step drops them, because the alarm may be the mishap's doing",
	"fleets InDoubt":                  "fleets must still launch; their terminations and expiry wait",
	"dedicated hosts Suspended":       "it fails hosts over, and releases those of deleted accounts",
	"dedicated hosts InDoubt":         "failover is never held",
	"capacity reservations Suspended": "their capacity is promised to others afterwards",
	"capacity reservations InDoubt":   "a guarantee must start on time; the end of a block waits for deletion.Paused",
}

// eachDeclared visits the literals of a type of api/service. One without a constant Name has that of its function.
func (c *code) eachDeclared(typeName string, visit func(name, place string, fields map[string]ast.Expr)) {
	for _, u := range c.packages {
		for _, file := range u.files {
			var function string
			ast.Inspect(file, func(n ast.Node) bool {
				if f, ok := n.(*ast.FuncDecl); ok {
					function = f.Name.Name
				}
				literal, ok := n.(*ast.CompositeLit)
				if !ok || types.TypeString(c.info.TypeOf(literal), nil) != module+"api/service."+typeName {
					return true
				}
				name, fields := function, map[string]ast.Expr{}
				for _, e := range literal.Elts {
					if pair, ok := e.(*ast.KeyValueExpr); ok {
						fields[types.ExprString(pair.Key)] = pair.Value
					}
				}
				if value := c.info.Types[fields["Name"]].Value; value != nil {
					name = constant.StringVal(value)
				}
				visit(name, c.place(literal.Pos()), fields)
				return true
			})
		}
	}
}

func TestPlainLoopsAreListed(t *testing.T) {
	t.Parallel()
	unused := maps.Clone(plainLoops)
	load(t).eachDeclared("Loop", func(name, place string, _ map[string]ast.Expr) {
		if delete(unused, name); plainLoops[name] == "" {
			t.Errorf("%s: make the loop %q a service.Controller, or add the reason to plainLoops", place, name)
		}
	})
	for name := range unused {
		t.Errorf("there is no loop %q: remove it from plainLoops", name)
	}
}

func TestControllersWaitOrSayWhyNot(t *testing.T) {
	t.Parallel()
	unused := maps.Clone(continuing)
	load(t).eachDeclared("Controller", func(name, place string, fields map[string]ast.Expr) {
		for _, field := range []string{"Suspended", "InDoubt"} {
			if fields[field] != nil && types.ExprString(fields[field]) == "service.Wait" {
				continue
			}
			if delete(unused, name+" "+field); fields[field] == nil || continuing[name+" "+field] == "" {
				t.Errorf("%s: set %s of %q to service.Wait, or add the reason to continuing", place, field, name)
			}
		}
	})
	for key := range unused {
		t.Errorf("%s waits, or is gone: remove it from continuing", key)
	}
}
