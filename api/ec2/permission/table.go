package permission

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/authz/reference"
	"eucad/api/ec2/action"
	"eucad/store"
)

// A Rule names the resources of one action's requests.
type Rule struct {
	Input reflect.Type // such as wire.StopInstancesInput, which also names the action

	declare func(*action.Env) authz.Declaration
}

// A Table holds the rules of a family of actions.
type Table []Rule

// For returns the Rule of the action whose input is an In. It calls check in a read transaction.
func For[In any](check func(ctx context.Context, c *Checker, in *In)) Rule {
	return newRule(reflect.TypeFor[In](), func(ctx context.Context, c *Checker, in any) { check(ctx, c, in.(*In)) })
}

// newRule is not inlined, because each caller would get a copy of its closures.
//
//go:noinline
func newRule(input reflect.Type, check func(ctx context.Context, c *Checker, in any)) Rule {
	name := actionOf(input)
	return Rule{input, func(e *action.Env) authz.Declaration {
		return func(ctx context.Context, in any) error {
			return e.DB.Read(ctx, func(rx store.Rx) error {
				c := NewChecker(ctx, e, rx, name)
				if check(ctx, c, in); !c.checked {
					c.unnamed()
				}
				return c.Err()
			})
		}
	}}
}

func actionOf(input reflect.Type) string { return strings.TrimSuffix(input.Name(), "Input") }

// unnamed checks a request that names no resource, which its handler will refuse.
func (c *Checker) unnamed() {
	if types := c.action.Resources; len(types) > 0 {
		c.Existing(types[max(0, slices.IndexFunc(types, func(r reference.Resource) bool { return r.Required }))].Type, "")
	}
}

// Declarations returns those of the tables' actions, and of the actions that have no resource-level
// permissions. The latter do not read the store.
func Declarations(e *action.Env, tables ...Table) authz.Declarations {
	all, region := authz.Declarations{}, authz.Keys{Key("ec2:Region", e.Cfg.Region)}
	for name, a := range actions() {
		if len(a.Resources) == 0 && len(a.Keys) > 0 { // with no keys either, the reference has only its name
			all[name] = func(ctx context.Context, _ any) error {
				return authz.Check(ctx, authz.Permission{Action: a.Name, Resource: "*", Keys: region})
			}
		}
	}
	for _, rule := range slices.Concat(tables...) {
		all[actionOf(rule.Input)] = rule.declare(e)
	}
	return all
}
