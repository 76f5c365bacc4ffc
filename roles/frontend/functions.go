package frontend

import (
	"net/url"

	"eucad/api/cloudformation"
	"eucad/api/delivery"
	"eucad/api/lambda"
	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/api/sts"
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/runner"
	"eucad/store/cloud/place"
)

// functions are what runs Lambda's functions.
type functions struct {
	guests *serviceguest.Keeper
	pool   *pool.Pool // nil in a simulator that runs none
	http   *lambda.HTTP

	providers *cloudformation.Invoker
}

func newFunctions(f *FrontEnd, policy place.Policy) functions {
	simulated := f.opt.Simulated
	fn := functions{guests: serviceguest.New(serviceguest.Options{DB: f.db, Zones: f.zones.Names, Policy: policy,
		Attach: f.Guests.Attach, Supervisor: f.Disks.Images.AddSupervisor, Simulated: simulated,
		PublicRange: f.cfg.Site.PublicRange})}
	fn.http = &lambda.HTTP{ConsoleURL: f.cfg.ConsoleURL, OwnHosts: certifiesURLs(f.cfg)}
	fn.providers = cloudformation.NewInvoker(f.hasAWSNames)
	connect := f.opt.Development.Functions
	if !simulated {
		connect = func(g *serviceguest.Guest) (pool.Worker, func()) { return worker.NewClient(g), func() {} }
	}
	if connect != nil {
		fn.pool = pool.New(fn.guests, connect)
	}
	return fn
}

// certifiesURLs reports whether --tls-cert covers the host names of function URLs. An operator who has obtained that
// wildcard has also put it into DNS, which nothing else tells.
func certifiesURLs(cfg config.Config) bool {
	endpoint, err := url.Parse(cfg.Endpoint)
	if err != nil || cfg.TLSCert == "" {
		return false
	}
	pair, err := listen.LoadKeyPair(cfg.TLSCert, cfg.TLSKey) // the API's listener reports an error
	return err == nil && pair.Leaf.VerifyHostname(lambda.URLHost("any", endpoint.Hostname())) == nil
}

func (fn functions) service(d messaging.Deps, deliveries *delivery.Queue, o *objects) service.Service {
	return lambda.New(lambda.Options{Deps: d.Deps, Objects: o.Store, Messages: d.Messages, Series: d.Series,
		Count: d.Count, Deliveries: deliveries, Guests: fn.guests, Pool: fn.pool, HTTP: fn.http,
		IssueRole: sts.ServiceRole})
}

func (fn functions) tasks() []runner.Task {
	tasks := []runner.Task{{Name: "service guests", Run: fn.guests.Run},
		{Name: "custom resources", Run: fn.providers.Run}}
	if fn.pool != nil {
		tasks = append(tasks, runner.Task{Name: "functions", Run: fn.pool.Run})
	}
	return tasks
}
