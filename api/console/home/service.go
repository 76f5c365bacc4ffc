package home

import (
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/console/webservice"
)

func (s Sources) webServices(r *page.Request) (found findings, _ error) {
	troubled, err := webservice.Troubled(r, scaling.Sources{Balancers: s.Balancers})
	for _, v := range troubled {
		found.add(ui.Link(v.Text, v.URL), ui.Badge("needs attention", ui.Warning), v.Note)
	}
	return found, err
}
