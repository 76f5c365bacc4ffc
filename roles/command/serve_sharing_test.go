package command

import (
	"fmt"
	"strings"
	"testing"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

func TestNodeMemory(t *testing.T) {
	for text, want := range map[string]config.NodeMemory{
		"auto": config.MemoryAuto, "all": config.MemoryAll, "512M": 512, "96g": 96 << 10, "1.5 GiB": 1536, "2TB": 2 << 20,
		"96": 0, "0G": 0, "-1M": 0, "0.1M": 0, "50%": 0, "99999999999999999999T": 0,
	} {
		if got, err := parseNodeMemory(text); got != want || (err != nil) != (want == 0 && text != "auto") {
			t.Errorf("--node-memory %s = %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestSharingSettings(t *testing.T) {
	for conf, want := range map[deploy.Conf]string{
		"EUCAD_HOST_ROUTING=global":                "must be auto, on or off",
		"EUCAD_NODE_CPUS=four":                     "not a list of CPU numbers",
		"EUCAD_NODE_CPUS=8191":                     "--node-cpus: ",
		"EUCAD_ROLE=cluster\nEUCAD_NODE_MEMORY=1G": "--node-memory has no effect",
		"EUCAD_PROXY=proxy":                        "--proxy must be",
		"EUCAD_PROXY_PASSWORD_FILE=password":       "absolute path",
		"EUCAD_PROXY_BYPASS=example.edu":           "no effect without --proxy",
	} {
		if got := fmt.Sprint(valueFindings(conf)); !strings.Contains(got, want) {
			t.Errorf("%s: doctor finds %s, want %q", conf, got, want)
		}
	}
}
