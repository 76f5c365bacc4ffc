package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

const (
	password   = "MasterUserPassword"
	logExports = "EnableCloudwatchLogsExports"

	// sharedSettings are the mutable properties of both instances and clusters.
	sharedSettings = "AutoMinorVersionUpgrade BackupRetentionPeriod CopyTagsToSnapshot DatabaseInsightsMode " +
		"DeletionProtection EngineLifecycleSupport EngineVersion ManageMasterUserPassword MasterUserSecret.KmsKeyId " +
		"MonitoringInterval MonitoringRoleArn PerformanceInsightsRetentionPeriod Port PreferredBackupWindow " +
		"PreferredMaintenanceWindow StorageType " + password + " " + logExports
)

// resets has the values of the properties that a template drops. Those that are missing here and in reset stay.
var resets = values{"AutoMinorVersionUpgrade": true, "CopyTagsToSnapshot": false, "DatabaseInsightsMode": "standard",
	"DeletionProtection": false, "EnablePerformanceInsights": false, "ManageMasterUserPassword": false,
	"MonitoringInterval": 0, "MultiAZ": false, "PerformanceInsightsEnabled": false, "PromotionTier": 1,
	"PubliclyAccessible": false}

// update sends only the properties that have changed, so that it does not undo a rotation of the password.
func (d *database) update(ctx context.Context, s *step, immediately bool) error {
	changed := slices.DeleteFunc(strings.Fields(d.mutable), func(path string) bool {
		return resource.Equal(property(s.Old, path), property(s.New, path))
	})
	if len(changed) == 0 {
		return nil
	}
	changes, err := resource.Remember(s, "changes", func() (values, error) {
		item, err := d.idle(ctx, s, s.ID)
		if err != nil {
			return nil, err
		}
		return d.changes(ctx, s, item, changed)
	})
	if err != nil {
		return err
	}
	return d.modify(ctx, s, changes, immediately)
}

func (d *database) modify(ctx context.Context, s *step, in values, immediately bool) error {
	if len(in) == 0 {
		return nil
	}
	return s.Once("modify", func() error {
		in[d.id()], in["ApplyImmediately"] = s.ID, immediately
		if err := s.Do(ctx, api+"Modify"+d.noun, in); err != nil {
			return err
		}
		_, err := d.available(ctx, s)
		return err
	})
}

// changes returns the members of ModifyNOUN that give a described database the values of some properties.
func (d *database) changes(ctx context.Context, s *step, item values, paths []string) (_ values, err error) {
	in := values{}
	for _, path := range paths {
		top, _, _ := strings.Cut(path, ".")
		if d.isMember(item) && slices.Contains(strings.Fields(clusterSettings), top) ||
			item.Has(replicaSource) && slices.Contains(strings.Fields(sourceSettings), top) {
			continue
		}
		value := property(s.New, path)
		if value == nil || path == d.groups && len(s.New.List(path)) == 0 {
			if value, err = d.reset(ctx, s, item, path); err != nil {
				return nil, err
			}
		}
		switch {
		case path == logExports:
			off, on := resource.Diff(item.List("EnabledCloudwatchLogsExports"), s.New.List(path))
			if len(off)+len(on) > 0 {
				in["CloudwatchLogsExportConfiguration"] = values{"DisableLogTypes": off, "EnableLogTypes": on}
			}
		case strings.HasPrefix(path, scaling): // RDS takes it only as a whole
			in.Set(top, s.New[top])
		case path == "Port" && d == instances:
			in.Set("DBPortNumber", value)
		default:
			in.Set(cmp.Or(d.members[path], path), value)
		}
	}
	keepIrreversible(s, item, in)
	return in, nil
}

// keepIrreversible drops the changes that RDS would refuse, and that the template's author has not asked for.
func keepIrreversible(s *step, item, in values) {
	size := item.Int("AllocatedStorage", 0)
	if in.Int("AllocatedStorage", size) < size && (s.Rollback || s.New.Has("MaxAllocatedStorage")) {
		s.Report("The database keeps its size of %d GiB, because storage cannot shrink", size)
		delete(in, "AllocatedStorage")
	}
	if s.Rollback && in.Int("MaxAllocatedStorage", size) < size {
		s.Report("The database keeps its MaxAllocatedStorage, because its size exceeds the former one")
		delete(in, "MaxAllocatedStorage")
	}
	if s.Rollback && in.Has("ManageMasterUserPassword") && item.Has("MasterUserSecret") && !in.Has(password) &&
		!in.Bool("ManageMasterUserPassword") {
		s.Report("The master password stays in Secrets Manager, because the former template has none")
		delete(in, "ManageMasterUserPassword")
	}
	if version := item.String("EngineVersion"); s.Rollback && in.Has("EngineVersion") {
		if in.String("EngineVersion") != version {
			s.Report("The database keeps the version %s, because an upgrade cannot be undone", version)
		}
		delete(in, "EngineVersion")
	}
	if in.Has("ManageMasterUserPassword") && in.Bool("ManageMasterUserPassword") == item.Has("MasterUserSecret") {
		delete(in, "ManageMasterUserPassword")
	}
}

// reset returns the value that a dropped property gets, or nil if it keeps its value.
func (d *database) reset(ctx context.Context, s *step, item values, path string) (any, error) {
	isMySQL := strings.Contains(item.String("Engine"), "mysql")
	switch path {
	case "BackupRetentionPeriod": // the default would delete backups
		return max(item.Int(path, 0), 1), nil
	case "MaxAllocatedStorage":
		return max(item.Int("AllocatedStorage", 0), s.New.Int("AllocatedStorage", 0)), nil
	case "Port":
		if isMySQL {
			return 3306, nil
		}
		return 5432, nil
	case d.groups:
		return defaultSecurityGroup(ctx, s, cmp.Or(item.String("DBSubnetGroup.DBSubnetGroupName"),
			item.String("DBSubnetGroup")))
	case d.group, "OptionGroupName":
		out, err := s.Read(ctx, api+"DescribeDBEngineVersions",
			values{"Engine": item["Engine"], "EngineVersion": item["EngineVersion"]})
		family := out.String("DBEngineVersions.0.DBParameterGroupFamily")
		if path == d.group {
			return "default." + family, err
		}
		major := strings.TrimPrefix(family, item.String("Engine"))
		return "default:" + item.String("Engine") + "-" + strings.ReplaceAll(major, ".", "-"), err
	}
	return resets[path], nil
}

func defaultSecurityGroup(ctx context.Context, s *step, subnetGroup string) (any, error) {
	out, err := s.Read(ctx, api+"DescribeDBSubnetGroups", values{"DBSubnetGroupName": subnetGroup})
	if err != nil {
		return nil, err
	}
	out, err = s.Read(ctx, "ec2:DescribeSecurityGroups", values{"Filters": []values{
		{"Name": "vpc-id", "Values": out.String("DBSubnetGroups.0.VpcId")}, {"Name": "group-name", "Values": "default"}}})
	return out.Get("SecurityGroups.0.GroupId"), err
}
