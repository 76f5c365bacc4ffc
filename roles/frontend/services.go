package frontend

import (
	"crypto/tls"
	"time"

	"eucad/api/acm"
	"eucad/api/autoscaling"
	"eucad/api/cloudformation"
	"eucad/api/cloudtrail"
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
	"eucad/api/rds"
	"eucad/api/rds/control"
	"eucad/api/rds/monitor"
	"eucad/api/route53"
	"eucad/api/s3"
	"eucad/api/secretsmanager"
	"eucad/api/service"
	"eucad/api/sns"
	"eucad/api/sqs"
	"eucad/api/ssm"
	"eucad/api/sts"
	"eucad/api/tagging"
	"eucad/roles/frontend/deliver"
	"eucad/roles/frontend/meter"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/store/cloud/authority"
)

// newServices is the only list of services. Routing, background loops, the deletion of accounts
// and docs/reference/actions.md derive from it. EC2 is first: it gets requests that name no service.
func (f *FrontEnd) newServices(env *action.Env, ec2Loops []service.Loop, outside sns.Outside) []service.Service {
	d := f.deps
	env.Parameter, env.Directory, env.Keys = ssm.Reader(d), d.Directory, d.Keys
	deliveries := delivery.New(d, f.Messages)
	messages := messaging.Deps{Deps: d, Messages: f.Messages, Series: f.Series, Count: f.Books.Count}
	recordsChanged := make(loop.Signal, 1)
	passwords := secretsmanager.Owned{Deps: d, Service: "rds", Renew: rds.RenewPassword}
	f.rds.DeleteSecret = passwords.Delete
	all := []service.Service{
		ec2.New(d, env, f.Books.Prices, ec2Loops...),
		autoscaling.New(d, env, deliveries, f.Series),
		connect.New(f.streams),
		ebs.New(d, f.Disks.Contents),
		dlm.New(d, env, f.Series),
		rbin.New(d),
		s3.New(d, &f.objects.Server, deliveries, f.wakeControl.Wake),
		elb.New(d, f.AccessLogs.Check),
		elbv2.New(d, f.zones.Clusters, f.AccessLogs.Check),
		events.New(messages, deliveries, f.gate.Events),
		cloudwatch.New(d, f.Series, deliveries, autoscaling.Scaler{}),
		sqs.New(messages),
		sns.New(messages, deliveries, outside),
		iam.New(d),
		sts.New(d, outside.Web.Guard),
		kms.New(d),
		acm.New(d, recordsChanged),
		route53.New(d, deliver.AnswerDNS, recordsChanged.Wake),
		ssm.New(d, f.agents),
		secretsmanager.New(d, deliveries, passwords),
		logs.New(d, f.Telemetry, f.Series),
		f.functions.service(messages, deliveries, f.objects),
		rds.New(rds.Options{Deps: d, Databases: f.rds, Guests: f.functions.guests, Secrets: passwords,
			Monitor: f.newRDSMonitor()}),
		cloudformation.New(d, f.functions.providers),
		cloudtrail.New(d, f.gate.Trail),
		quotas.New(d),
		cost.New(d, f.Books.Prices, service.Loop{Name: "usage", Every: meter.BookEvery, Do: f.Books.Pass}),
	}
	return append(all, tagging.New(d, all))
}

func (f *FrontEnd) newRDS() *control.Manager {
	return control.New(control.Options{DB: f.db, Guests: f.functions.guests, Objects: f.objects.Store,
		Certify: func(ca authority.State, names []string, lifetime time.Duration) (*tls.Certificate, error) {
			return peer.FixedCA(ca).Server(names, lifetime)
		}})
}

func (f *FrontEnd) newRDSMonitor() *monitor.Monitor {
	m := &monitor.Monitor{Deps: f.deps, Series: f.Series, Guest: f.rds.Guest}
	if f.opt.Development.Databases != nil {
		m.Guest = f.opt.Development.Databases
	}
	return m
}

// Services returns the services that the front end serves.
func (f *FrontEnd) Services() []service.Service { return f.services }

// EndPolls makes long polls return, before a handover or a shutdown.
func (f *FrontEnd) EndPolls() { f.api.EndPolls() }
