package cost

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/cost/wire"
	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// The services of AWS's bills.
const (
	compute = "Amazon Elastic Compute Cloud - Compute"
	other   = "EC2 - Other"
	vpc     = "Amazon Virtual Private Cloud"
	s3      = "Amazon Simple Storage Service"
	elb     = "Amazon Elastic Load Balancing"
	route53 = "Amazon Route 53"
	sqs     = "Amazon Simple Queue Service"
	sns     = "Amazon Simple Notification Service"
	events  = "CloudWatch Events"
	ssm     = "AWS Systems Manager"
	lambda  = "AWS Lambda"
	rds     = "Amazon Relational Database Service"

	cloudwatch = "AmazonCloudWatch"
)

// lines are the service and usage type of what is used, by What and State, or by What alone. A
// type that ends in : or . goes on with that of the instance or volume.
var lines = map[[2]string]struct{ service, usageType string }{
	{usage.Instance, usage.Running}: {compute, "BoxUsage:"},
	{usage.Instance}:                {compute, "UnusedBox:"},
	{usage.Reservation, usage.Idle}: {compute, "UnusedBox:"},
	{usage.Reservation}:             {compute, "Reservation:"},
	{usage.Host}:                    {compute, "HostUsage:"},
	{usage.VCPU}:                    {compute, "vCPU-Hours"},
	{usage.Memory}:                  {compute, "Memory-GB-Hours"},
	{usage.Device}:                  {compute, "Device-Hours"},
	{usage.Volume}:                  {other, "EBS:VolumeUsage."},
	{usage.Snapshot}:                {other, "EBS:SnapshotUsage"},
	{usage.Address, usage.InUse}:    {vpc, "PublicIPv4:InUseAddress"},
	{usage.Address, usage.Idle}:     {vpc, "PublicIPv4:IdleAddress"},
	{usage.Traffic, "public-in"}:    {compute, "DataTransfer-In-Bytes"},
	{usage.Traffic, "public-out"}:   {compute, "DataTransfer-Out-Bytes"},
	{usage.Traffic}:                 {other, "DataTransfer-Regional-Bytes"},
	{usage.HostedZone}:              {route53, "HostedZone"},
	{usage.HealthCheck}:             {route53, "Health-Check-AWS"},
	{usage.Alarm}:                   {cloudwatch, "CW:AlarmMonitorUsage"},
	{usage.Dashboard}:               {cloudwatch, "DashboardsUsageHour"},
	{usage.LoadBalancer}:            {elb, "LoadBalancerUsage"},
	{usage.SQSRequests}:             {sqs, "Requests-RBP"},
	{usage.SNSRequests}:             {sns, "Requests-Tier1"},
	{usage.Events}:                  {events, "Event-64K-Chunks"},
	{usage.LambdaRequests}:          {lambda, "Request"},
	{usage.LambdaDuration}:          {lambda, "Lambda-GB-Second"},
	{usage.DBInstance}:              {rds, "InstanceUsage:"},
	{usage.DBStorage}:               {rds, "RDS:GP2-Storage"},
	{usage.DBSnapshot}:              {rds, "RDS:ChargedBackupUsage"},
	{usage.SSMCommands}:             {ssm, "RunCommand-Invocations"},
	{usage.SSMSessions}:             {ssm, "SessionManager-Sessions"},
	{usage.Metrics}:                 {cloudwatch, "CW:MetricMonitorUsage"},
	{usage.CloudWatchRequests}:      {cloudwatch, "CW:Requests"},
	{usage.LogIngestion}:            {cloudwatch, "DataProcessing-Bytes"},
	{usage.LogStorage}:              {cloudwatch, "TimedStorage-ByteHrs"},
	{usage.S3Storage}:               {s3, "TimedStorage-ByteHrs"},
	{usage.S3Requests, "write"}:     {s3, "Requests-Tier1"},
	{usage.S3Requests, "read"}:      {s3, "Requests-Tier2"},
	{usage.S3Traffic, "in"}:         {s3, "DataTransfer-In-Bytes"},
	{usage.S3Traffic, "out"}:        {s3, "DataTransfer-Out-Bytes"},
}

// purchaseTypes are the values of PURCHASE_TYPE, by market. Usage without a market counts as on-demand.
var purchaseTypes = map[string]string{
	"":                        "On Demand Instances",
	usage.Spot:                "Spot Instances",
	usage.CapacityReservation: "Capacity Reservations",
	usage.CapacityBlock:       "Capacity Blocks",
	usage.DedicatedHost:       "Dedicated Hosts",
}

func lineOf(u usage.Use) (service, usageType string) {
	l := cmp.Or(lines[[2]string{u.What, u.State}], lines[[2]string{u.What}])
	switch runs := u.What == usage.Instance && u.State == usage.Running; {
	case runs && u.Market == usage.Spot:
		l.usageType = "SpotUsage:"
	case runs && u.Market == usage.DedicatedHost:
		l.usageType = "HostBoxUsage:"
	case u.What == usage.Reservation && u.Market == usage.CapacityBlock:
		l.usageType = "CapacityBlockFee:"
	}
	if strings.TrimRight(l.usageType, ":.") != l.usageType {
		l.usageType += u.Type
	}
	return l.service, l.usageType
}

// quantity returns an amount in AWS's counterpart of its usage.Unit.
func quantity(u usage.Use) (float64, string) {
	switch unit := usage.Unit(u.What); {
	case u.What == usage.Memory:
		return u.Amount, "GB-Hours"
	case unit == "GiB-hours":
		days := u.Hour.AddDate(0, 1, -u.Hour.Day()).Day()
		return u.Amount / float64(24*days), "GB-Month"
	case unit == "GiB":
		return u.Amount, "GB"
	case unit == "requests":
		return u.Amount, "Requests"
	}
	return u.Amount, "Hrs"
}

// dimension returns what reads the one of that name.
func (s *server) dimension(name string) (func(usage.Use) string, error) {
	all := map[string]func(usage.Use) string{
		"AZ":             func(u usage.Use) string { return cmp.Or(u.Zone, "NoAZ") },
		"LINKED_ACCOUNT": func(u usage.Use) string { return u.Account },
		"PURCHASE_TYPE":  func(u usage.Use) string { return purchaseTypes[u.Market] },
		"RECORD_TYPE":    func(usage.Use) string { return "Usage" },
		"REGION":         func(usage.Use) string { return s.region },
		"SERVICE":        func(u usage.Use) string { service, _ := lineOf(u); return service },
		"USAGE_TYPE":     func(u usage.Use) string { _, usageType := lineOf(u); return usageType },
		"INSTANCE_TYPE": func(u usage.Use) string {
			if u.CPUs == 0 || u.What == usage.Host {
				return "NoInstanceType"
			}
			return u.Type
		},
	}
	if all[name] == nil {
		return nil, invalid("The dimension '%s' is not supported by this cloud. Supported dimensions: %s.",
			cloud.Clip(name),
			strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	return all[name], nil
}

// keys returns what tells the group of a use.
func (s *server) keys(by []wire.GroupDefinition) (func(usage.Use) [keysMost]string, error) {
	if len(by) > keysMost {
		return nil, invalid("Only two values for GroupBy are allowed.")
	}
	read := make([]func(usage.Use) string, len(by))
	for n, d := range by {
		var err error
		switch key := query.Val(d.Key); query.Val(d.Type) {
		case "DIMENSION":
			read[n], err = s.dimension(key)
		case "TAG":
			read[n] = func(u usage.Use) string { return fmt.Sprintf("%.128s$%s", key, u.Tags.Get(key)) }
		default:
			err = invalid("The GroupBy type must be DIMENSION or TAG, not '%s'.", cloud.Clip(query.Val(d.Type)))
		}
		if err != nil {
			return nil, err
		}
	}
	return func(u usage.Use) (keys [keysMost]string) {
		for n := range read {
			keys[n] = read[n](u)
		}
		return keys
	}, nil
}

// partsMost bounds the expressions of a filter.
const partsMost = 500

// filter returns what tells whether a use is wanted; parts counts those of the filter.
func (s *server) filter(e *wire.Expression, parts *int) (func(usage.Use) bool, error) {
	if *parts++; *parts > partsMost {
		return nil, invalid("The Filter has more than %d parts.", partsMost)
	}
	if e == nil {
		return func(usage.Use) bool { return true }, nil
	}
	given := []bool{e.And != nil, e.Or != nil, e.Not != nil, e.Dimensions != nil, e.Tags != nil}
	switch {
	case len(slices.DeleteFunc(given, func(is bool) bool { return !is })) != 1:
		return nil, invalid("An expression must have exactly one of And, Or, Not, Dimensions and Tags.")
	case e.Not != nil:
		is, err := s.filter(e.Not, parts)
		return func(u usage.Use) bool { return !is(u) }, err
	case e.Dimensions != nil || e.Tags != nil:
		return s.match(e)
	}
	var all []func(usage.Use) bool
	for _, part := range append(e.And, e.Or...) {
		is, err := s.filter(&part, parts)
		if err != nil {
			return nil, err
		}
		all = append(all, is)
	}
	decides := e.Or != nil // one part that is so
	return func(u usage.Use) bool {
		return slices.ContainsFunc(all, func(is func(usage.Use) bool) bool { return is(u) == decides }) == decides
	}, nil
}

// match is filter for the values of a dimension or tag.
func (s *server) match(e *wire.Expression) (_ func(usage.Use) bool, err error) {
	m := e.Tags
	read := func(u usage.Use) string { return u.Tags.Get(query.Val(m.Key)) }
	if d := e.Dimensions; d != nil {
		m = &wire.TagValues{Key: d.Key, Values: d.Values, MatchOptions: d.MatchOptions}
		read, err = s.dimension(query.Val(m.Key))
	}
	wanted := map[string]bool{}
	for _, v := range m.Values {
		wanted[v] = true
	}
	for _, option := range m.MatchOptions {
		switch option {
		case "EQUALS", "CASE_SENSITIVE":
		case "ABSENT":
			wanted[""] = true
		default:
			return nil, invalid("MatchOptions must be EQUALS, CASE_SENSITIVE or ABSENT, not '%s'.", cloud.Clip(option))
		}
	}
	return func(u usage.Use) bool { return wanted[read(u)] }, err
}
