// Package ec2 is the EC2 API: the actions of all its families. A family is a
// folder, a noun a file in it. An action checks the request, writes what is
// wanted in one transaction, and answers; what follows from it is the business
// of roles/frontend/control.
package ec2

import (
	"eucad/api/ec2/action"
	"eucad/api/ec2/address"
	"eucad/api/ec2/fleet"
	"eucad/api/ec2/group"
	"eucad/api/ec2/host"
	"eucad/api/ec2/image"
	"eucad/api/ec2/instance"
	"eucad/api/ec2/key"
	"eucad/api/ec2/network"
	"eucad/api/ec2/placement"
	"eucad/api/ec2/region"
	"eucad/api/ec2/reservation"
	"eucad/api/ec2/route"
	"eucad/api/ec2/spot"
	"eucad/api/ec2/tag"
	"eucad/api/ec2/template"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/usage"
)

// New returns EC2. prices is a file of usage.Prices, or "". Loops that work on files and hosts come from the caller.
func New(e *action.Env, prices string, loops ...service.Loop) service.Service {
	market := spot.NewMarket(e, func() (*usage.Prices, error) { return usage.LoadPrices(prices) })
	loops = append(loops, market.Loop(), reservation.Loop(e), (&host.Server{Env: e}).Loop(), fleet.New(e).Loop())
	return service.Service{Title: "EC2", SDKID: "ec2", API: serve(e, market, prices), Loops: loops,
		Blockers: []service.Blocker{host.Blocker}, Permissions: permissions(e)}
}

func serve(e *action.Env, market *spot.Market, prices string) *query.Service {
	s := &query.Service{
		Name:      "ec2",
		Dialect:   query.EC2,
		Version:   wire.Version,
		Namespace: "http://ec2.amazonaws.com/doc/",
		Known:     wire.Known,
		Exceptions: map[string]query.Exception{
			"CopyImage":               {MaxClientToken: 128},
			"ModifyInstancePlacement": {KeepEmpty: []string{"GroupName"}}, // which leaves the group
		},
	}
	query.Serve(s, &address.Server{Env: e}, address.Actions)
	query.Serve(s, fleet.New(e), fleet.Actions)
	query.Serve(s, &group.Server{Env: e}, group.Actions)
	query.Serve(s, &host.Server{Env: e}, host.Actions)
	query.Serve(s, &image.Server{Env: e}, image.Actions)
	query.Serve(s, &instance.Server{Env: e}, instance.Actions)
	query.Serve(s, &key.Server{Env: e}, key.Actions)
	query.Serve(s, &network.Server{Env: e}, network.Actions)
	query.Serve(s, &placement.Server{Env: e}, placement.Actions)
	query.Serve(s, &region.Server{Env: e}, region.Actions)
	query.Serve(s, &reservation.Server{Env: e, Prices: prices}, reservation.Actions)
	query.Serve(s, &route.Server{Env: e}, route.Actions)
	query.Serve(s, market, spot.Actions)
	query.Serve(s, &tag.Server{Env: e}, tag.Actions)
	query.Serve(s, &template.Server{Env: e}, template.Actions)
	query.Serve(s, &volume.Server{Env: e}, volume.Actions)
	return s
}
