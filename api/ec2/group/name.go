package group

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Names finds the names of security groups; nil reads each when it is asked for.
type Names map[string]string

// Of returns ids with their groups' names, as answers have them; account is
// that of the interface which is in them.
func (g Names) Of(ctx context.Context, rx store.Rx, account string, ids []string) ([]wire.GroupIdentifier, error) {
	out := make([]wire.GroupIdentifier, len(ids))
	for n, id := range ids {
		name, ok := g[id]
		if !ok {
			var err error
			if name, err = ec2.GroupName(ctx, rx, account, id); err != nil {
				return nil, err
			}
			g[id] = name
		}
		out[n] = wire.GroupIdentifier{GroupId: &id, GroupName: &name}
	}
	return out, nil
}

// Resolve returns the ids of the security groups that the caller wants an
// interface in vpc to be in, which are its default group when none is named.
func Resolve(ctx context.Context, tx store.Tx, vpc string, ids, names []string) ([]string, error) {
	return Names{}.Resolve(ctx, tx, vpc, ids, names)
}

// Resolve does what the function does, and notes the names of the groups.
func (known Names) Resolve(ctx context.Context, tx store.Tx, vpc string, ids, names []string) ([]string, error) {
	if len(ids)+len(names) == 0 {
		names = []string{"default"}
	}
	limits, err := action.Limits(ctx, tx.Rx)
	if err == nil {
		err = limits.Allow(cloud.QuotaInterfaceGroups, 0, int64(len(ids)+len(names)))
	}
	if err != nil {
		return nil, err
	}
	var out []string
	if err := action.CheckIDs("sg", ids...); err != nil {
		return nil, err
	}
	var groups []cloud.Group
	if len(ids) > 0 {
		if groups, err = action.List(ctx, tx, ec2.Groups, ids...); err != nil {
			return nil, err
		}
	}
	for _, g := range groups {
		if g.VpcID != vpc {
			return nil, cloud.Faultf("InvalidParameter",
				"Security group %s and the interface belong to different networks.", g.ID)
		}
	}
	named, err := action.Named(cloud.NoGroup, "security group", names, func(name string) (cloud.Group, error) {
		return action.Group(ctx, tx.Rx, vpc, name)
	})
	if err != nil {
		return nil, err
	}
	for _, g := range append(groups, named...) {
		known[g.ID] = g.Name
		out = append(out, g.ID)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}
