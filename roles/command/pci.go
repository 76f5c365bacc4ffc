package command

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func pciFlag(whose string) cli.Flag {
	return &cli.StringFlag{Name: "pci-devices", Usage: "GPUs and other PCI devices that " + whose + " offers to " +
		"instances, `MODEL=ADDRESS,…`, such as a100=0000:3b:00.0"}
}

func pciDevices(c *cli.Command) ([]cloud.NodeDevice, error) {
	devices, err := cloud.ParseNodeDevices(c.String("pci-devices"))
	if err != nil {
		return nil, fmt.Errorf("--pci-devices: %w", err)
	}
	return devices, nil
}

// devicesText returns the assigned and usable devices of each model, such as "a100:1/4".
func devicesText(devices []admin.Device) string {
	var models []string
	used, usable := map[string]int{}, map[string]int{}
	for _, d := range devices {
		if _, known := usable[d.Model]; !known {
			models, usable[d.Model] = append(models, d.Model), 0
		}
		if d.Problem == "" {
			usable[d.Model]++
		}
		if d.Instance != "" {
			used[d.Model]++
		}
	}
	for n, m := range models {
		models[n] = fmt.Sprintf("%s:%d/%d", m, used[m], usable[m])
	}
	return strings.Join(models, ",")
}
