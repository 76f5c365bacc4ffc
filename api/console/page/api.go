package page

import (
	"reflect"
	"strings"

	acm "eucad/api/acm/wire"
	autoscaling "eucad/api/autoscaling/wire"
	cloudformation "eucad/api/cloudformation/wire"
	cloudtrail "eucad/api/cloudtrail/wire"
	cloudwatch "eucad/api/cloudwatch/wire"
	connect "eucad/api/connect/wire"
	cost "eucad/api/cost/wire"
	dlm "eucad/api/dlm/wire"
	ec2 "eucad/api/ec2/wire"
	elb "eucad/api/elb/wire"
	elbv2 "eucad/api/elbv2/wire"
	events "eucad/api/events/wire"
	iam "eucad/api/iam/wire"
	kms "eucad/api/kms/wire"
	lambda "eucad/api/lambda/wire"
	logs "eucad/api/logs/wire"
	"eucad/api/protocol"
	quotas "eucad/api/quotas/wire"
	rbin "eucad/api/rbin/wire"
	rds "eucad/api/rds/wire"
	route53 "eucad/api/route53/wire"
	secretsmanager "eucad/api/secretsmanager/wire"
	sns "eucad/api/sns/wire"
	sqs "eucad/api/sqs/wire"
	ssm "eucad/api/ssm/wire"
	sts "eucad/api/sts/wire"
	tagging "eucad/api/tagging/wire"
)

// models are the APIs that pages can call, by the packages of their wire types.
var models = map[string]*protocol.Model{
	"eucad/api/acm/wire":            acm.Model,
	"eucad/api/autoscaling/wire":    autoscaling.Model,
	"eucad/api/cloudformation/wire": cloudformation.Model,
	"eucad/api/cloudtrail/wire":     cloudtrail.Model,
	"eucad/api/cloudwatch/wire":     cloudwatch.Model,
	"eucad/api/connect/wire":        connect.Model,
	"eucad/api/cost/wire":           cost.Model,
	"eucad/api/dlm/wire":            dlm.Model,
	"eucad/api/ec2/wire":            ec2.Model,
	"eucad/api/elb/wire":            elb.Model,
	"eucad/api/elbv2/wire":          elbv2.Model,
	"eucad/api/events/wire":         events.Model,
	"eucad/api/iam/wire":            iam.Model,
	"eucad/api/kms/wire":            kms.Model,
	"eucad/api/lambda/wire":         lambda.Model,
	"eucad/api/logs/wire":           logs.Model,
	"eucad/api/quotas/wire":         quotas.Model,
	"eucad/api/rbin/wire":           rbin.Model,
	"eucad/api/rds/wire":            rds.Model,
	"eucad/api/route53/wire":        route53.Model,
	"eucad/api/secretsmanager/wire": secretsmanager.Model,
	"eucad/api/sns/wire":            sns.Model,
	"eucad/api/sqs/wire":            sqs.Model,
	"eucad/api/ssm/wire":            ssm.Model,
	"eucad/api/sts/wire":            sts.Model,
	"eucad/api/tagging/wire":        tagging.Model,
}

// actionOf returns the API and the action that take in, a pointer to a wire type. The API is nil if there is none.
func actionOf(in any) (*protocol.Model, string) {
	t := reflect.TypeOf(in).Elem()
	return models[t.PkgPath()], strings.TrimSuffix(t.Name(), "Input")
}
