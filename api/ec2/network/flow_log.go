package network

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/lazy"
)

var flowLogActions = action.Table[*Server]{
	"CreateFlowLogs":   action.Write((*Server).createFlowLogs),
	"DeleteFlowLogs":   action.Write((*Server).deleteFlowLogs),
	"DescribeFlowLogs": action.Read((*Server).describeFlowLogs),
}

// createFlowLogs has traffic of interfaces, subnets or VPCs written down.
func (s *Server) createFlowLogs(
	ctx context.Context, tx store.Tx, in *wire.CreateFlowLogsInput,
) (*wire.CreateFlowLogsOutput, error) {
	tags, err := action.ReadTagSpecifications(in.TagSpecifications, "vpc-flow-log")
	if err != nil {
		return nil, err
	}
	l, err := readFlowLog(in)
	if err != nil {
		return nil, err
	}
	l.AccountID, l.Created = action.Account(ctx), tx.Now()
	name, _ := l.Bucket()
	out := &wire.CreateFlowLogsOutput{ClientToken: in.ClientToken, FlowLogIds: []string{},
		Unsuccessful: []wire.UnsuccessfulItem{}}
	switch owner, ok := s.BucketOwner(name); {
	case !ok: // EC2 reports this for each resource, with a status as its code
		for _, id := range in.ResourceIds {
			out.Unsuccessful = append(out.Unsuccessful, wire.UnsuccessfulItem{ResourceId: &id,
				Error: &wire.UnsuccessfulItemError{Code: new("400"), Message: new("LogDestination: " + name + " does not exist")}})
		}
		return out, nil
	case owner != l.AccountID:
		return nil, cloud.Faultf("LogDestinationPermissionIssue",
			"LogDestination: the bucket %s belongs to another account",
			cloud.Clip(name))
	}
	if err := s.CheckObjectAccess(ctx, tx.Rx, "s3:PutObject", name, l.File(s.Cfg.Region, tx.Now(), "")); err != nil {
		return nil, err
	}
	for _, id := range in.ResourceIds {
		l.ID, l.Resource = cloud.NewID("fl"), id
		err := addFlowLog(ctx, tx, *in.ResourceType, l)
		if err == nil {
			err = tags.Put(ctx, tx, "vpc-flow-log", l.ID)
			out.FlowLogIds = append(out.FlowLogIds, l.ID)
		}
		if out.Unsuccessful, err = action.Unsuccessful(out.Unsuccessful, id, err); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// bucketName and folderName are what S3 allows and needs no quoting (S3 guide: "General purpose
// bucket naming rules", "Safe characters").
var (
	bucketName = lazy.Regexp(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
	folderName = lazy.Regexp(`^[A-Za-z0-9!_.*'()/-]{0,512}$`)
)

// flowResourceTypes are all that EC2 has, including those that addFlowLog reports as unsupported.
var flowResourceTypes = []string{"VPC", "Subnet", "NetworkInterface", "TransitGateway", "TransitGatewayAttachment",
	"RegionalNatGateway"}

// readFlowLog returns what a request says of its logs.
func readFlowLog(in *wire.CreateFlowLogsInput) (l cloud.FlowLog, err error) {
	l = cloud.FlowLog{Traffic: query.Val(in.TrafficType), Fields: cloud.DefaultFlowFields, Interval: 600}
	if !slices.Contains(flowResourceTypes, *in.ResourceType) {
		return l, action.Invalid("ResourceType", *in.ResourceType, "It is VPC, Subnet or NetworkInterface.")
	}
	switch l.Traffic {
	case "":
		return l, action.Missing("TrafficType")
	case cloud.FlowsAccepted, cloud.FlowsRejected, cloud.FlowsAll:
	default:
		return l, action.Invalid("TrafficType", l.Traffic, "It must be ACCEPT, REJECT or ALL.")
	}
	switch to := query.Val(in.LogDestinationType); {
	case in.LogGroupName != nil && in.LogDestination != nil:
		return l, cloud.Faultf("InvalidParameter", "Please only provide LogGroupName or only provide LogDestination.")
	case in.LogGroupName == nil && in.LogDestination == nil:
		return l, cloud.Faultf("InvalidParameter", "LogDestination can't be empty if LogGroupName is not provided.")
	case in.LogGroupName != nil && to == "s3":
		return l, cloud.Faultf("InvalidParameter",
			"LogDestination type must be cloud-watch-logs if LogGroupName is provided.")
	case to != "s3":
		return l, action.Unsupported("A flow log destination other than S3 (LogDestinationType=s3)")
	case len(in.TagFieldSpecifications) > 0:
		return l, action.Unsupported("TagFieldSpecification")
	case query.Val(in.DeliverCrossAccountRole) != "":
		return l, action.Unsupported("DeliverCrossAccountRole")
	case query.Val(in.DeliverLogsPermissionArn) != "":
		return l, cloud.Faultf("InvalidParameter", "DeliverLogsPermissionArn is not applicable for s3 delivery")
	}
	l.To = query.Val(in.LogDestination)
	bucket, folder := l.Bucket()
	if !strings.HasPrefix(l.To, cloud.BucketARN) || !bucketName.MatchString(bucket) || !folderName.MatchString(folder) ||
		folder != "" && !filepath.IsLocal(folder) {
		return l, action.Invalid("LogDestination", l.To, "It must have the form arn:aws:s3:::bucket/folder/.")
	}
	if strings.Contains("/"+folder+"/", "/AWSLogs/") {
		return l, action.Invalid("LogDestination", l.To, "The folder name AWSLogs is reserved.")
	}
	if in.MaxAggregationInterval != nil {
		if l.Interval = *in.MaxAggregationInterval; l.Interval != 60 && l.Interval != 600 {
			return l, cloud.Faultf("InvalidParameter", "MaxAggregationInterval must be 60 or 600 seconds, not %d.",
				l.Interval)
		}
	}
	if o := in.DestinationOptions; o != nil {
		if f := query.Val(o.FileFormat); f != "" && f != "plain-text" {
			return l, action.Unsupported("The FileFormat " + cloud.Clip(f))
		}
		l.Hive, l.Hourly = query.Val(o.HiveCompatiblePartitions), query.Val(o.PerHourPartition)
	}
	if in.LogFormat != nil {
		l.Fields, err = cloud.ParseFlowFields(*in.LogFormat)
	}
	return l, err
}

// addFlowLog adds a log of a resource of the caller's.
func addFlowLog(ctx context.Context, tx store.Tx, kind string, l cloud.FlowLog) (err error) {
	switch kind {
	case "VPC":
		var v cloud.Vpc
		v, err = action.Get(ctx, tx, store.Vpcs, l.Resource)
		l.VpcID = v.ID
	case "Subnet":
		var v cloud.Subnet
		v, err = action.Get(ctx, tx, store.Subnets, l.Resource)
		l.VpcID = v.VpcID
	case "NetworkInterface":
		var v cloud.Interface
		v, err = action.Get(ctx, tx, store.Interfaces, l.Resource)
		l.VpcID = v.VpcID
	default:
		return action.Unsupported("A flow log for the ResourceType " + cloud.Clip(kind))
	}
	if err != nil {
		return err
	}
	all, err := tx.FlowLogsOfVpc(ctx, l.VpcID)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(o cloud.FlowLog) bool {
		return o.Resource == l.Resource && strings.Trim(o.To, "/") == strings.Trim(l.To, "/") && o.Traffic == l.Traffic &&
			slices.Equal(o.Fields, l.Fields)
	}) {
		return cloud.Faultf("FlowLogAlreadyExists",
			"Error. There is an existing Flow Log with the same configuration and log destination.")
	}
	if err := action.Allow(ctx, tx.Rx, cloud.QuotaFlowLogs, 1); err != nil {
		return err
	}
	return store.FlowLogs.Add(ctx, tx, l)
}

func (s *Server) deleteFlowLogs(
	ctx context.Context, tx store.Tx, in *wire.DeleteFlowLogsInput,
) (*wire.DeleteFlowLogsOutput, error) {
	out := &wire.DeleteFlowLogsOutput{Unsuccessful: []wire.UnsuccessfulItem{}}
	for _, id := range in.FlowLogIds {
		l, err := action.Get(ctx, tx, store.FlowLogs, id)
		if err == nil {
			err = store.FlowLogs.Delete(ctx, tx, l)
		}
		if out.Unsuccessful, err = action.Unsuccessful(out.Unsuccessful, id, err); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func flowLogID(l *cloud.FlowLog) string { return l.ID }

// describeFlowLogs omits IDs that do not exist. Terraform's provider takes only an empty list for a deleted flow log.
func (s *Server) describeFlowLogs(
	ctx context.Context, rx store.Rx, in *wire.DescribeFlowLogsInput,
) (*wire.DescribeFlowLogsOutput, error) {
	sel := action.Selection{Param: "flowLogIds", Prefix: "fl", IDs: in.FlowLogIds, Filters: in.Filter,
		Lax: true, Max: in.MaxResults, Token: in.NextToken}
	status := func(l *cloud.FlowLog) string {
		bucket, _ := l.Bucket()
		if !s.AcceptsFlowLog(ctx, rx, l.AccountID, bucket, l.File(s.Cfg.Region, rx.Now(), "")) {
			return "FAILED"
		}
		return "SUCCESS"
	}
	page, next, err := action.Choose(ctx, rx, sel, query.Fields[action.Tagged[cloud.FlowLog]]{
		"deliver-log-status":   action.Field(status),
		"flow-log-id":          action.Field(flowLogID),
		"log-destination-type": action.Always[cloud.FlowLog]("s3"),
		"log-group-name":       action.Always[cloud.FlowLog](""),
		"resource-id":          action.Field(func(l *cloud.FlowLog) string { return l.Resource }),
		"traffic-type":         action.Field(func(l *cloud.FlowLog) string { return l.Traffic }),
	}, flowLogID, func(at *action.Cursor) ([]cloud.FlowLog, error) {
		return action.Next(ctx, rx, store.FlowLogs, at)
	})
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeFlowLogsOutput{NextToken: next, FlowLogs: make([]wire.FlowLog, len(page))}
	for n := range page {
		l := &page[n].Row
		out.FlowLogs[n] = wire.FlowLog{FlowLogId: &l.ID, ResourceId: &l.Resource, TrafficType: &l.Traffic,
			FlowLogStatus: new("ACTIVE"), DeliverLogsStatus: new(status(l)), CreationTime: &l.Created,
			LogDestinationType: new("s3"), LogDestination: &l.To, LogFormat: new(l.Format()),
			MaxAggregationInterval: &l.Interval, Tags: action.WireTags(page[n].Tags),
			DestinationOptions: &wire.DestinationOptionsResponse{FileFormat: new("plain-text"),
				HiveCompatiblePartitions: &l.Hive, PerHourPartition: &l.Hourly}}
		if *out.FlowLogs[n].DeliverLogsStatus == "FAILED" {
			out.FlowLogs[n].DeliverLogsErrorMessage = new("Access error")
		}
	}
	return out, nil
}
