package rds

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store/module/rds"
)

// A request has the members that the actions which create, restore and modify instances and clusters share.
type request struct {
	Engine, EngineVersion, EngineMode  *string
	DBName, DatabaseName               *string
	StorageEncrypted                   *bool
	KmsKeyId                           *string
	MasterUsername, MasterUserPassword *string
	ManageMasterUserPassword           *bool
	RotateMasterUserPassword           *bool
	MasterUserSecretKmsKeyId           *string

	BackupRetentionPeriod                             *int64
	PreferredBackupWindow, PreferredMaintenanceWindow *string
	CopyTagsToSnapshot, DeletionProtection            *bool

	DBSubnetGroupName                                 *string
	VpcSecurityGroupIds                               []string
	Port, DBPortNumber                                *int64
	DBParameterGroupName, DBClusterParameterGroupName *string
	DBInstanceParameterGroupName, OptionGroupName     *string
	EnableCloudwatchLogsExports                       []string
	CloudwatchLogsExportConfiguration                 *wire.CloudwatchLogsExportConfiguration

	DBInstanceClass, AvailabilityZone                    *string
	MultiAZ, PubliclyAccessible, AutoMinorVersionUpgrade *bool
	PromotionTier                                        *int64
	AllocatedStorage, MaxAllocatedStorage                *int64
	StorageType                                          *string
	Iops, StorageThroughput                              *int64

	AvailabilityZones                []string
	ServerlessV2ScalingConfiguration *wire.ServerlessV2ScalingConfiguration

	ApplyImmediately *bool
	Tags             []wire.Tag
	creates          bool // an instance or a cluster

	// These are refused.
	EnableIAMDatabaseAuthentication, EnableHttpEndpoint *bool
	ScalingConfiguration                                *wire.ScalingConfiguration

	// These are only recorded.
	CACertificateIdentifier, DatabaseInsightsMode, EngineLifecycleSupport, LicenseModel *string
	MonitoringRoleArn, PerformanceInsightsKMSKeyId                                      *string
	MonitoringInterval, PerformanceInsightsRetentionPeriod                              *int64
	EnablePerformanceInsights                                                           *bool
}

// requestOf copies an input's members by their names. An empty string is an absent member, as in a form.
func requestOf(in any) *request {
	r := new(request)
	from := reflect.ValueOf(in).Elem()
	for field, to := range reflect.ValueOf(r).Elem().Fields() {
		member := from.FieldByName(field.Name)
		if !member.IsValid() {
			continue
		}
		if text, ok := member.Interface().(*string); !ok || query.Val(text) != "" {
			to.Set(member)
		}
	}
	r.DBName, r.Port = cmp.Or(r.DBName, r.DatabaseName), cmp.Or(r.Port, r.DBPortNumber)
	r.Iops, r.StorageThroughput = service.Optional(query.Val(r.Iops)), service.Optional(query.Val(r.StorageThroughput))
	r.Engine = service.Optional(strings.ToLower(query.Val(r.Engine)))
	r.DBInstanceClass = service.Optional(strings.ToLower(query.Val(r.DBInstanceClass))) // before policies see it
	return r
}

// textOf returns a member's value, or "" if it is absent.
func textOf(member any) string {
	if v := reflect.ValueOf(member); !v.IsNil() {
		return fmt.Sprint(v.Elem())
	}
	return ""
}

// keys returns the condition keys of what r asks for. They take precedence over those of the resource.
func (r *request) keys() authz.Keys {
	keys := requestTagKeys(tags.From(r.Tags))
	for name, member := range map[string]any{"DatabaseClass": r.DBInstanceClass, "DatabaseName": r.DBName,
		"ManageMasterUserPassword": r.ManageMasterUserPassword, "MultiAz": r.MultiAZ, "Piops": r.Iops,
		"PubliclyAccessible": r.PubliclyAccessible, "StorageSize": r.AllocatedStorage} {
		keys.AddIfSet("rds:"+name, textOf(member))
	}
	return keys
}

// refuseUnserved refuses the features for which there is a way around.
func (r *request) refuseUnserved() error {
	switch {
	case query.Val(r.EnableIAMDatabaseAuthentication):
		return conflicting("This cloud does not support IAM database authentication. Use passwords; with " +
			"ManageMasterUserPassword, IAM decides who can read the master password.")
	case query.Val(r.EnableHttpEndpoint):
		return conflicting("This cloud does not support the Data API. Set EnableHttpEndpoint to false, and connect to " +
			"the cluster's endpoint with the engine's own driver.")
	case !is(r.EngineMode, provisioned) || r.ScalingConfiguration != nil:
		return invalid("This cloud supports only the engine mode provisioned. In place of Serverless v1, set " +
			"ServerlessV2ScalingConfiguration, and add an instance of the class db.serverless.")
	}
	return nil
}

// record keeps a member that has no effect, unless it is absent.
func record(s *rds.Settings, name string, member any) {
	if text := textOf(member); text != "" {
		if s.Recorded == nil {
			s.Recorded = map[string]string{}
		}
		s.Recorded[name] = text
	}
}

func recordedText(s *rds.Settings, name, fallback string) *string {
	return service.Optional(cmp.Or(s.Recorded[name], fallback))
}

func recordedNumber(s *rds.Settings, name string) int64 {
	n, _ := strconv.ParseInt(s.Recorded[name], 10, 64)
	return n
}

func recordedFlag(s *rds.Settings, name string) *bool { return new(s.Recorded[name] == "true") }
