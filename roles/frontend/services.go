package frontend

import (
	"eucad/api/acm"
	"eucad/api/autoscaling"
	"eucad/api/cloudformation"
	"eucad/api/cloudwatch"
	"eucad/api/connect"
	"eucad/api/cost"
	"eucad/api/delivery"
	"eucad/api/dlm"
	"eucad/api/ebs"
	"eucad/api/ec2"
	"eucad/api/ec2/action"
	"eucad/api/elb"
	"eucad/api/elbv2"
	"eucad/api/events"
	"eucad/api/iam"
	"eucad/api/kms"
	"eucad/api/logs"
	"eucad/api/messaging"
	"eucad/api/quotas"
	"eucad/api/rbin"
	"eucad/api/route53"
	"eucad/api/s3"
	"eucad/api/secretsmanager"
	"eucad/api/service"
	"eucad/api/sns"
	"eucad/api/sqs"
	"eucad/api/ssm"
	"eucad/api/ssm/managed"
	"eucad/api/sts"
	"eucad/api/tagging"
	"eucad/roles/frontend/deliver"
	"eucad/roles/loop"
	"eucad/store/cloud/usage"
	elbstore "eucad/store/module/elb"
	"eucad/store/module/series"
	"eucad/store/traffic"
)

// serviceParts are what single services need beyond service.Deps.
type serviceParts struct {
	ec2      *action.Env
	clusters func() []string
	ec2Loops []service.Loop
	s3       *s3.Server
	emptied  func() // wakes the deletion of accounts
	contents ebs.Contents
	prices   *usage.PriceFile
	usage    service.Loop
	connect  *connect.Server
	managed  *managed.Server
	calls    *events.Calls

	checkLogs elbstore.LogCheck
	outside   sns.Outside
	count     func(usage.Event, int64)

	messages, telemetry *traffic.DB
	series              *series.Store
}

// newServices is the only list of services. Routing, background loops, the deletion of accounts
// and docs/reference/actions.md derive from it. EC2 is first: it gets requests that name no service.
func newServices(d service.Deps, p serviceParts) []service.Service {
	p.ec2.Parameter, p.ec2.Directory, p.ec2.Keys = ssm.Reader(d), d.Directory, d.Keys
	deliveries := delivery.New(d, p.messages)
	messages := messaging.Deps{Deps: d, Messages: p.messages, Series: p.series, Count: p.count}
	recordsChanged := make(loop.Signal, 1)
	all := []service.Service{
		ec2.New(d, p.ec2, p.prices, p.ec2Loops...),
		autoscaling.New(d, p.ec2, deliveries, p.series),
		connect.New(p.connect),
		ebs.New(d, p.contents),
		dlm.New(d, p.ec2, p.series),
		rbin.New(d),
		s3.New(d, p.s3, deliveries, p.emptied),
		elb.New(d, p.checkLogs),
		elbv2.New(d, p.clusters, p.checkLogs),
		events.New(messages, deliveries, p.calls),
		cloudwatch.New(d, p.series, deliveries, autoscaling.Scaler{}),
		sqs.New(messages),
		sns.New(messages, deliveries, p.outside),
		iam.New(d),
		sts.New(d, p.outside.Web.Guard),
		kms.New(d),
		acm.New(d, recordsChanged),
		route53.New(d, deliver.AnswerDNS, recordsChanged.Wake),
		ssm.New(d, p.managed),
		secretsmanager.New(d),
		logs.New(d, p.telemetry, p.series),
		cloudformation.New(d),
		quotas.New(d),
		cost.New(d, p.prices, p.usage),
	}
	return append(all, tagging.New(d, all))
}

// Services returns the services that the front end serves.
func (f *FrontEnd) Services() []service.Service { return f.services }

// EndPolls makes long polls return, before a handover or a shutdown.
func (f *FrontEnd) EndPolls() { f.api.EndPolls() }
