package command

import (
	"fmt"

	"github.com/urfave/cli/v3"

	"eucad/roles/config"
	"eucad/store/base/cpumodel"
)

func cpuModelFlag() cli.Flag {
	return &cli.StringFlag{Name: "cpu-model", Usage: "CPU `MODEL` of a node's instances: host, common for the baseline " +
		"of its migration group, or a name such as EPYC-Rome (default: host)"}
}

func simCPUsFlag(name string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: "CPU `MODELS` that each zone's simulated nodes have in turn, such as " +
		"EPYC-Milan,EPYC-Rome"}
}

func readCPUOptions(c *cli.Command, s *config.Sharing) error {
	s.CPUModel = c.String("cpu-model")
	s.DedicatedCPUs, s.Nested = c.Bool("dedicated-cpus"), c.Bool("nested-virtualization")
	if s.CPUModel != "" && !cpumodel.IsName(s.CPUModel) {
		return fmt.Errorf("--cpu-model must be host, common, or a name such as EPYC-Rome, not %q", s.CPUModel)
	}
	mode := c.String("numa")
	if s.NoNUMA = mode == "off"; !s.NoNUMA && mode != "" && mode != "auto" {
		return fmt.Errorf("--numa must be auto or off, not %q", mode)
	}
	if text := c.String("huge-pages"); text != "" {
		size, _ := parseNodeMemory(text)
		if s.HugePageMiB = int(size); size != 2 && size != 1024 {
			return fmt.Errorf("--huge-pages must be the page size, 2M or 1G, not %q", text)
		}
	}
	return nil
}
