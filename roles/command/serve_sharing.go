package command

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/config"
	"eucad/store/base/cpulist"
	"eucad/store/base/size"
)

func readSharing(c *cli.Command) (s config.Sharing, err error) {
	s.Routing = c.String("host-routing")
	if !slices.Contains([]string{"", "auto", "on", "off"}, s.Routing) {
		return s, fmt.Errorf("--host-routing must be auto, on or off, not %q", s.Routing)
	}
	if text := c.String("node-cpus"); text != "" {
		if s.CPUs, err = cpulist.Parse(text); err == nil && c.String("hypervisor") != "sim" {
			err = checkOnline(s.CPUs)
		}
		if err != nil {
			return s, fmt.Errorf("--node-cpus: %w", err)
		}
	}
	if err := readCPUOptions(c, &s); err != nil {
		return s, err
	}
	s.Memory, err = parseNodeMemory(c.String("node-memory"))
	return s, err
}

func checkOnline(cpus cpulist.List) error {
	if xen, _ := os.ReadFile("/proc/xen/capabilities"); strings.Contains(string(xen), "control_d") {
		return nil // Domain-0 sees only its own virtual CPUs
	}
	text, err := os.ReadFile("/sys/devices/system/cpu/online")
	if err != nil {
		return err
	}
	online, err := cpulist.Parse(string(text))
	if err != nil {
		return err
	}
	for _, cpu := range cpus {
		if !slices.Contains(online, cpu) {
			return fmt.Errorf("this host has no CPU %d online; choose from %s", cpu, online)
		}
	}
	return nil
}

func parseNodeMemory(text string) (config.NodeMemory, error) {
	switch text {
	case "", "auto":
		return config.MemoryAuto, nil
	case "all":
		return config.MemoryAll, nil
	}
	if mib, ok := size.ParseMiB(text); ok {
		return config.NodeMemory(mib), nil
	}
	return 0, fmt.Errorf("--node-memory must be auto, all, or a size with a unit, such as 512M or 96G, not %q", text)
}
