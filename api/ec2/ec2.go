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
	"eucad/api/service"
	"eucad/store/cloud/usage"
)

// New returns EC2. Loops that work on files and hosts come from the caller.
func New(d service.Deps, e *action.Env, prices *usage.PriceFile, loops ...service.Loop) service.Service {
	market := spot.NewMarket(e, prices.Load)
	loops = append(loops, market.Loop())
	controllers := []service.Controller{fleet.New(e).Controller(), (&host.Server{Env: e}).Controller(),
		reservation.Controller(e)}
	return service.Service{Model: wire.Model, Title: "EC2", Actions: actions(e, market, prices), Loops: loops,
		Controllers: controllers,

		Taggables: tag.Taggables(d),
		Work:      listWork,
		Blockers:  []service.Blocker{host.Blocker}, Permissions: permissions(e),
		Options: map[string]service.Options{
			"CopyImage":               {MaxClientToken: 128},
			"ModifyInstancePlacement": {KeepEmpty: []string{"GroupName"}}, // which leaves the group
		}}
}

func actions(e *action.Env, market *spot.Market, prices *usage.PriceFile) service.Actions {
	return service.Join(
		service.Bind(&address.Server{Env: e}, address.Actions),
		service.Bind(fleet.New(e), fleet.Actions),
		service.Bind(&group.Server{Env: e}, group.Actions),
		service.Bind(&host.Server{Env: e}, host.Actions),
		service.Bind(&image.Server{Env: e}, image.Actions),
		service.Bind(&instance.Server{Env: e}, instance.Actions),
		service.Bind(&key.Server{Env: e}, key.Actions),
		service.Bind(&network.Server{Env: e}, network.Actions),
		service.Bind(&placement.Server{Env: e}, placement.Actions),
		service.Bind(&region.Server{Env: e}, region.Actions),
		service.Bind(&reservation.Server{Env: e, Prices: prices}, reservation.Actions),
		service.Bind(&route.Server{Env: e}, route.Actions),
		service.Bind(market, spot.Actions),
		service.Bind(&tag.Server{Env: e}, tag.Actions),
		service.Bind(&template.Server{Env: e}, template.Actions),
		service.Bind(&volume.Server{Env: e}, volume.Actions),
	)
}
