// Package operator has the console's pages for those who run the cloud.
//
// They call the admin API in process, as the eucad commands do over its socket. That API checks no permissions, so
// every route here needs an operator's session.
package operator

import (
	"net/http"

	"eucad/api/console/instance"
	"eucad/api/console/page"
)

// pages has the handlers.
type pages struct {
	admin   http.Handler
	sources instance.Sources
}

// Register adds the pages to the Router for operators. admin is the handler of the admin API.
func Register(o page.Router, admin http.Handler, sources instance.Sources) {
	p := pages{admin, sources}
	o.Page("/operator", p.overview)
	o.Page("/operator/nodes", p.nodeList)
	o.Page("/operator/nodes/{name}", p.nodeDetail)
	o.Action("/operator/nodes/{name}/cordon", p.cordon)
	o.Action("/operator/nodes/{name}/uncordon", p.uncordon)
	o.Form("/operator/nodes/{name}/drain", p.drainForm, p.drain)
	o.Page("/operator/instances", p.instanceList)
	o.Page("/operator/instances/{id}", p.instanceDetail)
	o.Page("/operator/instances/{id}/output", p.instanceOutput)
	o.Form("/operator/instances/{id}/migrate", p.migrateForm, p.migrate)
	o.Form("/operator/instances/{id}/stop",
		p.shutdownForm("Stop", "Its instance store volumes are erased. Only its owner can start it again."),
		p.shutdown("stop"))
	o.Form("/operator/instances/{id}/terminate",
		p.shutdownForm("Terminate", "It is deleted for good, with the volumes that are deleted on termination."),
		p.shutdown("terminate"))
	o.Page("/operator/findings", p.findingList)
	o.Action("/operator/findings/check", p.checkAgain)
	o.Page("/operator/tasks", p.taskList)
	o.Page("/operator/accounts", p.accountList)
	o.Form("/operator/accounts/create", createAccountForm, p.createAccount)
	o.Form("/operator/accounts/create-several", createAccountsForm, p.createAccounts)
	o.Page("/operator/accounts/{id}", p.accountDetail)
	o.Form("/operator/accounts/{id}/limits", p.limitForm, p.setLimit)
	o.Form("/operator/accounts/{id}/limits/several", p.limitsForm, p.setLimits)
	o.Page(usageURL, p.usageReport)
	o.Form("/operator/accounts/{id}/suspend", p.suspendForm, p.suspend)
	o.Action("/operator/accounts/{id}/resume", p.resume)
	o.Form("/operator/accounts/{id}/close", p.closeAccountForm, p.closeAccount)
	o.Form("/operator/accounts/{id}/delete", p.deleteAccountForm, p.deleteAccount)
	o.Page("/operator/site-networks", p.siteNetworkList)
	o.Form("/operator/site-networks/{name}/grant", grantSiteForm, p.grantSite)
	o.Form("/operator/site-networks/{name}/grants/{vpc}/revoke", revokeSiteForm, p.revokeSite)
	o.Page("/operator/audit", p.auditSearch)
	o.Page("/operator/audit/{id}", p.auditEvent)
	o.Page("/operator/service-levels", p.serviceLevels)

	// Tenants get the same refusal for every method and path.
	notFound := func(http.ResponseWriter, *page.Request) error { return page.ErrNotFound }
	o.Handle("/operator", notFound)
	o.Handle("/operator/", notFound)
}
