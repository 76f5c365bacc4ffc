package rds

import (
	"context"
	"slices"
	"strconv"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service/tags"
	"eucad/store/module/rds"
)

// permissions leave the actions on resources to their handlers, which call open, or authorize for a new resource.
func permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		all[name] = authz.InHandler("rds:" + name)
	}
	for _, name := range []string{"DescribeAccountAttributes", "DescribeCertificates", "DescribeDBEngineVersions",
		"DescribeEngineDefaultClusterParameters", "DescribeEngineDefaultParameters", "DescribeEvents",
		"DescribeOrderableDBInstanceOptions"} {
		all[name] = authz.OnAny("rds:" + name)
	}
	return all
}

// authorize checks the current action on a resource. Of several keys with one name, the first counts.
func authorize(ctx context.Context, arn string, keys ...authz.Keys) error {
	return authz.Check(ctx, authz.Permission{Action: "rds:" + query.FromContext(ctx).Action, Resource: arn,
		Keys: slices.Concat(keys...)})
}

// authorizeNew is authorize for a resource that the action creates with tags.
func authorizeNew(ctx context.Context, arn string, list tags.List, keys ...authz.Keys) error {
	all := slices.Concat(append(keys, requestTagKeys(list))...)
	if err := authorize(ctx, arn, all); err != nil || len(list) == 0 {
		return err
	}
	all.Add("rds:TagsFromRequest", "true")
	return authz.Check(ctx, authz.Permission{Action: "rds:AddTagsToResource", Resource: arn, Keys: all})
}

func requestTagKeys(list tags.List) authz.Keys {
	keys := list.Keys()
	for _, t := range list[:min(len(list), tags.Max+1)] {
		keys.Add("rds:req-tag/"+t.Key, t.Value)
	}
	return keys
}

func resourceTagKeys(resourceType string, all map[string]string) (keys authz.Keys) {
	for key, value := range all {
		keys.Add("aws:ResourceTag/"+key, value)
		keys.Add("rds:"+resourceType+"-tag/"+key, value)
	}
	return keys
}

// databaseKeys returns the condition keys of a cluster, or with m of an instance.
func databaseKeys(d *rds.Database, m *rds.Member) (keys authz.Keys) {
	keys.Add("rds:DatabaseEngine", d.Engine)
	keys.AddIfSet("rds:DatabaseName", d.Name)
	keys.Add("rds:StorageEncrypted", strconv.FormatBool(d.KMSKey != ""))
	keys.Add("rds:ManageMasterUserPassword", strconv.FormatBool(d.Secret != nil))
	keys.Add("rds:Vpc", "true")
	if m != nil {
		keys.AddIfSet("rds:DatabaseClass", m.Class.Class)
		keys.Add("rds:MultiAz", strconv.FormatBool(m.MultiAZ))
		keys.Add("rds:Piops", strconv.FormatInt(m.IOPS, 10))
		keys.Add("rds:PubliclyAccessible", strconv.FormatBool(m.Public))
		keys.Add("rds:StorageSize", strconv.FormatInt(m.StorageGiB, 10))
	}
	return keys
}
