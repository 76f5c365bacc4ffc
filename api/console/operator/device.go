package operator

import (
	"eucad/api/admin"
	"eucad/api/console/ui"
)

func deviceTable(devices []admin.Device) ui.Table {
	t := ui.Table{Label: "PCI devices", Columns: []string{"Address", "Model", "State", "Instance"}}
	for _, d := range devices {
		state, holder := ui.State("available"), ui.Text("")
		if d.Instance != "" {
			state, holder = ui.State("in-use"), resource(d.Instance, "")
		}
		if d.Problem != "" {
			state = noted(ui.State("impaired"), "It "+d.Problem+".")
		}
		t.Add(d.Address, ui.Mono(d.Address), ui.Text(d.Model), state, holder)
	}
	return t
}
