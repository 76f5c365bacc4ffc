package console

import (
	"net/http"

	"eucad/api/console/address"
	"eucad/api/console/alarm"
	"eucad/api/console/balancer"
	"eucad/api/console/bucket"
	"eucad/api/console/certificate"
	"eucad/api/console/command"
	"eucad/api/console/dashboard"
	"eucad/api/console/database"
	"eucad/api/console/dns"
	"eucad/api/console/event"
	"eucad/api/console/function"
	"eucad/api/console/history"
	"eucad/api/console/home"
	"eucad/api/console/iam"
	"eucad/api/console/image"
	"eucad/api/console/instance"
	"eucad/api/console/keypair"
	"eucad/api/console/kms"
	"eucad/api/console/launchtemplate"
	"eucad/api/console/lifecycle"
	"eucad/api/console/loggroup"
	"eucad/api/console/manual"
	"eucad/api/console/messaging"
	"eucad/api/console/metric"
	"eucad/api/console/networkacl"
	"eucad/api/console/operator"
	"eucad/api/console/page"
	"eucad/api/console/parameter"
	"eucad/api/console/quota"
	"eucad/api/console/recyclebin"
	"eucad/api/console/reservation"
	"eucad/api/console/restore"
	"eucad/api/console/scaling"
	"eucad/api/console/search"
	"eucad/api/console/secret"
	"eucad/api/console/securitygroup"
	"eucad/api/console/snapshot"
	"eucad/api/console/spot"
	"eucad/api/console/stack"
	"eucad/api/console/stream"
	"eucad/api/console/tag"
	"eucad/api/console/usage"
	"eucad/api/console/volume"
	"eucad/api/console/vpc"
	"eucad/api/console/webservice"
)

// register is the only list of the packages of pages.
func register(m *page.Mux, o Options) {
	tenant := m.Tenant()

	// Compute.
	instance.Register(tenant, o.Instances)
	command.Register(tenant)
	keypair.Register(tenant)
	stream.Register(tenant, o.Streams)
	reservation.Register(tenant)
	launchtemplate.Register(tenant)
	scaling.Register(tenant, scaling.Sources{Balancers: o.Balancers})
	webservice.Register(tenant, scaling.Sources{Balancers: o.Balancers})
	function.Register(tenant, o.Runtimes)
	spot.Register(tenant)
	stack.Register(tenant)
	tag.Register(tenant)

	// Storage.
	bucket.Register(tenant)
	database.Register(tenant)
	image.Register(tenant, m.Operator(), o.Imports)
	kms.Register(tenant)
	lifecycle.Register(tenant)
	recyclebin.Register(tenant)
	restore.Register(tenant, o.Restores)
	loggroup.Register(tenant)
	parameter.Register(tenant)
	secret.Register(tenant)
	snapshot.Register(tenant)
	volume.Register(tenant)

	// Network.
	address.Register(tenant)
	balancer.Register(tenant, o.Balancers)
	certificate.Register(tenant)
	dns.Register(tenant, o.Admin)
	securitygroup.Register(tenant)
	vpc.Register(tenant)
	networkacl.Register(tenant)

	// Events.
	event.Register(tenant)

	// Messaging.
	messaging.Register(tenant)

	// Monitoring.
	alarm.Register(tenant)
	dashboard.Register(tenant)
	history.Register(tenant)
	metric.Register(tenant)

	// Account.
	iam.Register(tenant)
	quota.Register(tenant, o.Admin)
	usage.Register(tenant)

	// Operator.
	operator.Register(m.Operator(), o.Admin, o.Instances)

	// Login.
	o.Login.Register(m)

	manual.Register(tenant, o.Manual)
	search.Register(tenant, operator.SearchSources(o.Admin))
	home.Register(tenant, home.Sources{Balancers: o.Balancers, VolumesHealthy: o.Instances.VolumesHealthy})
	tenant.Handle("/", func(http.ResponseWriter, *page.Request) error { return page.ErrNotFound })
}
