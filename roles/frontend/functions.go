package frontend

import (
	"eucad/api/delivery"
	"eucad/api/lambda"
	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/messaging"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/api/sts"
	"eucad/roles/frontend/runner"
	"eucad/store/cloud/place"
)

// functions are what runs Lambda's functions.
type functions struct {
	guests *serviceguest.Keeper
	pool   *pool.Pool // nil in a simulator that runs none
}

func newFunctions(f *FrontEnd, policy place.Policy) functions {
	simulated := f.opt.Simulated
	fn := functions{guests: serviceguest.New(serviceguest.Options{DB: f.db, Zones: f.zones.Names, Policy: policy,
		Attach: f.Guests.Attach, Supervisor: f.Disks.Images.AddSupervisor, Simulated: simulated})}
	connect := f.opt.Development.Functions
	if !simulated {
		connect = func(g *serviceguest.Guest) (pool.Worker, func()) { return worker.NewClient(g), func() {} }
	}
	if connect != nil {
		fn.pool = pool.New(fn.guests, connect)
	}
	return fn
}

func (fn functions) service(d messaging.Deps, deliveries *delivery.Queue, o *objects) service.Service {
	return lambda.New(lambda.Options{Deps: d.Deps, Objects: o.Store, Messages: d.Messages, Series: d.Series,
		Count: d.Count, Deliveries: deliveries, Guests: fn.guests, Pool: fn.pool, IssueRole: sts.ServiceRole})
}

func (fn functions) tasks() []runner.Task {
	tasks := []runner.Task{{Name: "service guests", Run: fn.guests.Run}}
	if fn.pool != nil {
		tasks = append(tasks, runner.Task{Name: "functions", Run: fn.pool.Run})
	}
	return tasks
}
