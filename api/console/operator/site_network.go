package operator

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

var siteNetworks = ui.Link("Site networks", "/operator/site-networks")

func (p pages) siteNetworkList(r *page.Request) (*ui.Page, error) {
	var all []admin.SiteNetwork
	err := p.get(r, "/site-networks", &all)
	out := &ui.Page{Title: siteNetworks.Text,
		Intro: "VPCs with a grant reach these networks without NAT. Define one with: eucad site-network add"}
	join := func(cidrs []netip.Prefix) string { return strings.Trim(fmt.Sprint(cidrs), "[]") }
	for _, n := range all {
		url := siteNetworks.URL + path(n.Name)
		t := ui.Table{Label: "Grants of " + n.Name, Empty: ui.Empty{Text: "No VPC has a grant."},
			Columns: []string{"VPC", "Account", "State", "Return routes", "Blocks not granted", ""}}
		for _, g := range n.Grants {
			state := "Granted"
			if g.Associated {
				state = "Associated"
			}
			t.Add("", ui.Mono(g.VpcID), ui.Text(g.Account), ui.Text(state), ui.Mono(strings.Join(g.ReturnRoutes, ", ")),
				ui.Mono(join(g.NotGranted)),
				ui.Buttons(ui.Action{Label: "Revoke", URL: url + path("grants", g.VpcID, "revoke"), Style: ui.Danger}))
		}
		out.Body = append(out.Body, ui.Section{Body: []ui.Component{t},
			Title:   fmt.Sprintf("%s: %s, on %s in %s", n.Name, join(n.Ranges), n.Interface, n.Zone),
			Actions: []ui.Action{{Label: "Grant", URL: url + "/grant"}}})
	}
	return out, err
}

func grantSiteForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Grant " + r.PathValue("name"), Parent: siteNetworks,
		Intro: "The grant covers the VPC's present IPv4 blocks. Repeat it to cover blocks that were added since.",
		Form:  &ui.Form{Submit: "Grant", Fields: []ui.Field{{Name: "vpc", Label: "VPC ID", Required: true}}}}, nil
}

func (p pages) grantSite(r *page.Request) (page.Outcome, error) {
	name, vpc := r.PathValue("name"), r.Value("vpc")
	return page.Done(siteNetworks.URL, "Granted %s to %s. Add its return routes at the site.", name, vpc),
		p.call(r, http.MethodPut, path("site-networks", name, "grants", vpc), nil)
}

func revokeSiteForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Revoke", What: r.PathValue("name") + " from " + r.PathValue("vpc"),
		Parent: siteNetworks,
		Effect: "The VPC's association is deleted, and its connections with the site network end."}.Page(), nil
}

func (p pages) revokeSite(r *page.Request) (page.Outcome, error) {
	name, vpc := r.PathValue("name"), r.PathValue("vpc")
	return page.Done(siteNetworks.URL, "Revoked %s from %s.", name, vpc),
		p.call(r, http.MethodDelete, path("site-networks", name, "grants", vpc), nil)
}
