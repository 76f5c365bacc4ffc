// Package types lists the resource types that CloudFormation serves, besides its own.
//
// Each package below it has the types of one service, as entries for package resource. They reach the service only
// through its API. Tables are built on first use, so that they cost an idle cloud nothing.
package types

import (
	"maps"
	"sync"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/types/acm"
	"eucad/api/cloudformation/types/autoscaling"
	"eucad/api/cloudformation/types/cloudwatch"
	"eucad/api/cloudformation/types/dlm"
	"eucad/api/cloudformation/types/ec2"
	"eucad/api/cloudformation/types/elb"
	"eucad/api/cloudformation/types/elbv2"
	"eucad/api/cloudformation/types/events"
	"eucad/api/cloudformation/types/iam"
	"eucad/api/cloudformation/types/kms"
	"eucad/api/cloudformation/types/lambda"
	"eucad/api/cloudformation/types/logs"
	"eucad/api/cloudformation/types/rbin"
	"eucad/api/cloudformation/types/rds"
	"eucad/api/cloudformation/types/route53"
	"eucad/api/cloudformation/types/s3"
	"eucad/api/cloudformation/types/secretsmanager"
	"eucad/api/cloudformation/types/sns"
	"eucad/api/cloudformation/types/sqs"
	"eucad/api/cloudformation/types/ssm"
)

// All returns the types by name.
var All = sync.OnceValue(func() resource.Table {
	all := resource.Table{}
	for _, table := range []resource.Table{
		acm.Types(), autoscaling.Types(), cloudwatch.Types(), dlm.Types(), rbin.Types(), ec2.Types(), elb.Types(),
		elbv2.Types(), events.Types(), iam.Types(), kms.Types(), lambda.Types(), logs.Types(), rds.Types(),
		route53.Types(), s3.Types(), secretsmanager.Types(), sns.Types(), sqs.Types(), ssm.Types(),
	} {
		maps.Copy(all, table)
	}
	return all
})
