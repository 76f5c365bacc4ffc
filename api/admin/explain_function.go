package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	functions "eucad/api/lambda"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// A FunctionExplanation says which guests run a function, and what would keep another from starting.
type FunctionExplanation struct {
	ARN       string   `json:"arn"`
	Name      string   `json:"name"`
	Account   string   `json:"account"`
	Runtime   string   `json:"runtime"` // of $LATEST
	Obstacles []string `json:"obstacles"`

	Guests []Instance `json:"guests"` // the newest first, with the last few that have ended
	Spares []Instance `json:"spares"` // likewise, the account's guests of that runtime that have got no function
}

// explainedEnds is how many terminated guests an explanation lists.
const explainedEnds = 5

// findFunctions returns those of all accounts with a name, or the one with an ARN, which may have a version.
func findFunctions(ctx context.Context, rx store.Rx, name string) ([]lambda.Function, error) {
	all, err := lambda.Functions.All(ctx, rx)
	return slices.DeleteFunc(all, func(f lambda.Function) bool {
		return f.Name != name && !strings.HasPrefix(name+":", f.ARN+":")
	}), err
}

func (s *Server) explainFunction(ctx context.Context, rx store.Rx, f *lambda.Function) (*FunctionExplanation, error) {
	latest, _, err1 := lambda.Versions.Find(ctx, rx, f.ARN+":"+lambda.Latest)
	tenant, _, err2 := store.Accounts.Find(ctx, rx, f.AccountID)
	guests, err3 := serviceGuests(ctx, rx, f.AccountID)
	missing, err4 := s.missingPacks(ctx, rx, lambda.PackOf(latest.Runtime))
	full, err5 := lackOfCapacity(ctx, rx, &latest)
	revoked, err6 := revokedVersions(ctx, rx, f)
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return nil, err
	}
	slices.SortStableFunc(guests, func(a, b cloud.Instance) int { return b.Created.Compare(a.Created) })
	e := &FunctionExplanation{ARN: f.ARN, Name: f.Name, Account: f.AccountID, Runtime: latest.Runtime,
		Obstacles: []string{},
		Guests: recentGuests(&tenant, guests, func(g *cloud.ServiceGuest) bool {
			return strings.HasPrefix(g.Resource, f.ARN+":")
		}),
		Spares: recentGuests(&tenant, guests, func(g *cloud.ServiceGuest) bool {
			return g.Resource == "" && g.Pack == lambda.PackOf(latest.Runtime)
		})}
	add := func(format string, args ...any) { e.Obstacles = append(e.Obstacles, fmt.Sprintf(format, args...)) }
	if tenant.CheckActive() != nil {
		add("Its account is %s.", tenant.Standing())
	}
	if f.Reserved != nil && *f.Reserved == 0 {
		add("Its reserved concurrency is 0, so all calls are throttled.")
	}
	if len(revoked) > 0 {
		add("The credentials that passed the role of these versions are revoked: %s. Its owner must set its role again, "+
			"and publish new versions.", strings.Join(revoked, ", "))
	}
	for _, name := range missing {
		add("The pack %s is not installed: %s.", name, addPack(name))
	}
	if used := serviceVCPUs(guests); tenant.Limits.Allow(cloud.QuotaServiceVCPUs, used, 1) != nil {
		add("Its account's service guests have %s, which is the quota: raise it with eucad account limit %s %s=N.",
			Plural(int(used), "vCPU"), tenant.Name, cloud.QuotaServiceVCPUs)
	}
	for _, i := range guests {
		if i.State == cloud.Running && i.Paused != "" && strings.HasPrefix(i.Service.Resource, f.ARN+":") {
			add("Its guest %s is paused (%s), so its calls hang: see eucad status.", i.ID, i.Paused)
		}
	}
	if full != "" {
		add("No node can take another guest: %s", full)
	}
	return e, nil
}

func revokedVersions(ctx context.Context, rx store.Rx, f *lambda.Function) (revoked []string, _ error) {
	versions, err := lambda.SelectVersions(f.AccountID, f.Name).All(ctx, rx)
	for _, v := range versions {
		if err := service.CheckOrigin(ctx, rx, v.Origin); errors.Is(err, service.ErrRevoked) {
			revoked = append(revoked, v.Qualifier())
		} else if err != nil {
			return nil, err
		}
	}
	return revoked, err
}

// recentGuests returns the guests that match, but only the first few terminated ones.
func recentGuests(tenant *cloud.Account, all []cloud.Instance, match func(*cloud.ServiceGuest) bool) []Instance {
	found, ended := []Instance{}, 0
	for _, i := range all {
		if !match(i.Service) {
			continue
		}
		if i.State == cloud.Terminated {
			if ended++; ended > explainedEnds {
				continue
			}
		}
		found = append(found, names{i.AccountID: tenant.Name}.instance(i))
	}
	return found
}

// lackOfCapacity returns why a guest of the function would fit on no node, or "".
func lackOfCapacity(ctx context.Context, rx store.Rx, v *lambda.Version) (string, error) {
	err := serviceguest.Fits(ctx, rx, functions.GuestSpec(v))
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return cmp.Or(f.Detail, f.Msg), nil
	}
	return "", err
}
