package command

import (
	"io"
	"strings"
	"testing"
)

func TestSimulatorOnly(t *testing.T) {
	for _, line := range []string{"backup", "database migrate", "doctor", "purge --yes", "storage accept images"} {
		args := append([]string{"eucad", "--dir", t.TempDir()}, strings.Fields(line)...)
		err := Run(t.Context(), args, io.Discard, Program{SimulatorOnly: true})
		if err == nil || !strings.Contains(err.Error(), "needs Linux") {
			t.Errorf("eucad %s: %v, want a refusal", line, err)
		}
	}
	app := newApp(io.Discard, Program{})
	for _, name := range hostCommands {
		if app.Command(name) == nil {
			t.Errorf("hostCommands lists %s, which is no command", name)
		}
	}
}
