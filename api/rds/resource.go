package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	typeBackup        = "auto-backup"
	typeClusterBackup = "cluster-auto-backup"
)

// resourceTypes have each type's name in messages, the codes of its errors, and its quota.
var resourceTypes = map[string]struct{ label, notFound, exists, quota string }{
	rds.TypeInstance: {"DBInstance", "DBInstanceNotFound", "DBInstanceAlreadyExists", rds.QuotaInstances},
	rds.TypeCluster:  {"DBCluster", "DBClusterNotFoundFault", "DBClusterAlreadyExistsFault", rds.QuotaClusters},
	rds.TypeSnapshot: {"DBSnapshot", "DBSnapshotNotFound", "DBSnapshotAlreadyExists", rds.QuotaSnapshots},
	rds.TypeClusterSnapshot: {"DBClusterSnapshot", "DBClusterSnapshotNotFoundFault",
		"DBClusterSnapshotAlreadyExistsFault", rds.QuotaSnapshots},
	rds.TypeSubnetGroup: {"DBSubnetGroup", "DBSubnetGroupNotFoundFault", "DBSubnetGroupAlreadyExists",
		rds.QuotaSubnetGroups},
	rds.TypeParameterGroup: {"DBParameterGroup", "DBParameterGroupNotFound", "DBParameterGroupAlreadyExists",
		rds.QuotaParameterGroups},
	rds.TypeClusterParameterGroup: {"DBClusterParameterGroup", "DBParameterGroupNotFound",
		"DBParameterGroupAlreadyExists", rds.QuotaParameterGroups},
	rds.TypeOptionGroup: {"OptionGroup", "OptionGroupNotFoundFault", "OptionGroupAlreadyExistsFault",
		rds.QuotaOptionGroups},
	rds.TypeSubscription: {"Subscription", "SubscriptionNotFound", "SubscriptionAlreadyExist", rds.QuotaSubscriptions},
	typeBackup:           {label: "Automated backup", notFound: "DBInstanceAutomatedBackupNotFound"},
	typeClusterBackup:    {label: "Automated backup", notFound: "DBClusterAutomatedBackupNotFoundFault"},
}

// A ref names a resource of the caller's, which need not exist.
type ref struct{ arn, resourceType, name string }

// refer returns the ref for a name, in any case, or for an ARN. That of another account, region or type names nothing.
func (s *server) refer(ctx context.Context, resourceType, name string) ref {
	prefix := rds.ARN(s.Site.Region, service.Account(ctx), resourceType, "")
	name = strings.ToLower(strings.TrimPrefix(name, prefix))
	return ref{prefix + name, resourceType, name}
}

// referToARN is refer for a resource of any type.
func (s *server) referToARN(ctx context.Context, arn string) (ref, error) {
	fields := strings.SplitN(arn, ":", 7)
	if len(fields) < 7 || resourceTypes[fields[5]].quota == "" ||
		!strings.HasPrefix(arn, s.refer(ctx, fields[5], "").arn) {
		return ref{}, invalid("The specified resource name does not match an RDS resource in this region.")
	}
	return s.refer(ctx, fields[5], arn), nil
}

func (r ref) notFound() error {
	t, hint := resourceTypes[r.resourceType], ""
	if strings.HasPrefix(r.name, "arn:") {
		hint = " This cloud shares and copies nothing between accounts or regions."
	}
	return cloud.Faultf(t.notFound, "%s %s not found.%s", t.label, cloud.Clip(r.name), hint)
}

// find returns the row of a resource, or nil. It checks no permission.
func (s *server) find(ctx context.Context, rx store.Rx, r ref) (row any, _ error) {
	if g := s.defaultGroup(ctx, r); g != nil {
		return g, nil
	}
	switch r.resourceType {
	case rds.TypeInstance:
		return findIn(ctx, rx, rds.Instances, r)
	case rds.TypeCluster:
		return findIn(ctx, rx, rds.Clusters, r)
	case rds.TypeSnapshot, rds.TypeClusterSnapshot:
		return findIn(ctx, rx, rds.Snapshots, r)
	case rds.TypeSubnetGroup:
		return findIn(ctx, rx, rds.SubnetGroups, r)
	case rds.TypeOptionGroup:
		return findIn(ctx, rx, rds.OptionGroups, r)
	case rds.TypeSubscription:
		return findIn(ctx, rx, rds.Subscriptions, r)
	}
	return findIn(ctx, rx, rds.ParameterGroups, r)
}

func findIn[T any](ctx context.Context, rx store.Rx, t *store.Table[T], r ref) (any, error) {
	row, ok, err := t.Find(ctx, rx, r.arn)
	if !ok {
		return nil, err
	}
	return &row, err
}

// openRow returns the row of a resource, if the caller may perform the current action on it. For an instance or a
// cluster, it also returns the database.
func (s *server) openRow(ctx context.Context, rx store.Rx, r ref, keys ...authz.Keys) (any, *rds.Database, error) {
	row, err := s.find(ctx, rx, r)
	if err != nil {
		return nil, nil, err
	}
	if snapshot, ok := row.(*rds.Snapshot); row == nil || ok && isHidden(snapshot) {
		return nil, nil, cmp.Or(authorize(ctx, r.arn, keys...), r.notFound())
	}
	var d *rds.Database
	if n, ok := row.(*rds.Name); ok {
		if d, err = findDatabase(ctx, rx, n.Database); err != nil {
			return nil, nil, err
		}
		keys = append(keys, databaseKeys(d, d.Member(n.ResourceID)))
	}
	return row, d, authorize(ctx, r.arn, append(keys, resourceTagKeys(r.resourceType, *tagsOf(row)))...)
}

// open is openRow for a snapshot or a group.
func open[T any](ctx context.Context, s *server, rx store.Rx, resourceType, name string, k ...authz.Keys) (*T, error) {
	row, _, err := s.openRow(ctx, rx, s.refer(ctx, resourceType, name), k...)
	if err != nil {
		return nil, err
	}
	return row.(*T), nil
}

// choose authorizes a listing, and returns the selection of the resource with a name, or of all of its type.
func choose[T any](
	ctx context.Context, s *server, rx store.Rx, t *store.Table[T], resourceType string, name *string,
) (_ *store.Selection[T], err error) {
	all := store.Select(t, service.Account(ctx), "id")
	all.KeyPrefix(s.refer(ctx, resourceType, "").arn)
	if name == nil {
		return all, authorize(ctx, s.refer(ctx, resourceType, "*").arn)
	}
	r := s.refer(ctx, resourceType, *name)
	all.Is(store.ByID, r.arn)
	_, _, err = s.openRow(ctx, rx, r)
	return all, err
}

// checkName validates the name of a new resource.
func (r ref) checkName() error {
	pattern, rule := `[a-z](-?[a-z0-9])*`, "begin with a letter; must contain only ASCII letters, digits, and hyphens; "+
		"and must not end with a hyphen or contain two consecutive hyphens"
	limit := 255
	switch r.resourceType {
	case rds.TypeInstance, rds.TypeCluster:
		limit = 63
	case rds.TypeSubnetGroup:
		pattern = `[a-z0-9][a-z0-9._ -]*`
		rule = "contain only ASCII letters, digits, periods, underscores, spaces and hyphens"
	case rds.TypeParameterGroup, rds.TypeClusterParameterGroup:
		pattern = `[a-z](-?[a-z0-9.])*`
	}
	label := resourceTypes[r.resourceType].label
	switch {
	case len(r.name) > limit:
		return invalid("The name of a %s can have at most %d characters.", label, limit)
	case !protocol.Matches(pattern, r.name):
		return invalid("The %s name %s is not a valid identifier. Identifiers must %s.", label, cloud.Clip(r.name), rule)
	case strings.HasPrefix(r.name, "default.") || r.name == defaultSubnetGroup && r.resourceType == rds.TypeSubnetGroup:
		return invalid("The name %s is reserved.", r.name)
	}
	return nil
}

// checkFree returns a Fault unless a resource can get r's name.
func (s *server) checkFree(ctx context.Context, rx store.Rx, r ref) error {
	if err := r.checkName(); err != nil {
		return err
	}
	row, err := s.find(ctx, rx, r)
	if t := resourceTypes[r.resourceType]; row != nil {
		return cloud.Faultf(t.exists, "%s %s already exists.", t.label, r.name)
	}
	return err
}

// admit authorizes a new resource, and checks its name, its tags and its quota. It returns the tags.
func (s *server) admit(
	ctx context.Context, rx store.Rx, r ref, list []wire.Tag, keys ...authz.Keys,
) (all map[string]string, _ error) {
	if err := authorizeNew(ctx, r.arn, tags.From(list), keys...); err != nil {
		return nil, err
	}
	err := cmp.Or(s.checkFree(ctx, rx, r), tagRules.Add(ctx, &all, tags.From(list)),
		rx.Allow(ctx, service.Account(ctx), resourceTypes[r.resourceType].quota, 1))
	return all, err
}

// newGroup is admit for a group.
func (s *server) newGroup(
	ctx context.Context, rx store.Rx, resourceType, name, description string, list []wire.Tag,
) (rds.Group, error) {
	r := s.refer(ctx, resourceType, name)
	all, err := s.admit(ctx, rx, r, list)
	return rds.Group{ARN: r.arn, AccountID: service.Account(ctx), Name: r.name, Description: description, Tags: all}, err
}

// filters are a request's, by name. Their values are in lower case.
type filters map[string][]string

func parseFilters(list []wire.Filter, known ...string) (filters, error) {
	all := filters{}
	for _, f := range list {
		if !slices.Contains(known, *f.Name) {
			return nil, invalid("Unrecognized filter name: %s", cloud.Clip(*f.Name))
		}
		for _, value := range f.Values {
			all[*f.Name] = append(all[*f.Name], strings.ToLower(value))
		}
	}
	return all, nil
}

// match reports whether a filter is absent, or has one of the values.
func (f filters) match(name string, values ...string) bool {
	return f[name] == nil ||
		slices.ContainsFunc(values, func(v string) bool { return slices.Contains(f[name], strings.ToLower(v)) })
}

// is reports whether a parameter is absent, or has the value in any case.
func is(parameter *string, value string) bool {
	return parameter == nil || strings.EqualFold(*parameter, value)
}
