package operator

import (
	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func (p pages) storage(r *page.Request) ui.Section {
	const title = "Used storage"
	var s admin.Storage
	if err := p.get(r, "/storage", &s); err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	var d ui.Details
	for _, z := range s.Zones {
		d.Add("Volume storage in "+z.Zone, spaceMeter(z.Space))
	}
	d.Add("Front end disk", spaceMeter(s.FrontEnd))
	return ui.Box(title, d)
}

func spaceMeter(s admin.Space) ui.Value {
	if s.Unknown != "" {
		return noted(ui.Text("Not known"), s.Unknown)
	}
	return byteMeter(s.UsedBytes, s.TotalBytes)
}
