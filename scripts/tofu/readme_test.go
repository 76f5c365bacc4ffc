package tofu

import (
	"os"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
)

// TestReadmeExample applies the web server example as the README says. OpenTofu starts the provider itself, which
// therefore has only the settings that eucad sim passes on.
func TestReadmeExample(t *testing.T) {
	t.Parallel()
	c := newWorkspace(t)
	example, err := os.ReadFile("../../docs/examples/web-server/main.tf")
	c.must(err)
	c.write("docs/examples/web-server/main.tf", example)
	c.env = append(c.env, "TF_CLI_ARGS_init=-plugin-dir="+c.work+"/plugins")
	script := strings.ReplaceAll(doctest.Script(t, "../../README.md", "Try it with OpenTofu"), "go run .", "eucad")
	out := c.run(`registry=$(tofu -chdir=docs/examples/web-server providers | sed -n 's|.*provider\[\([^/]*\)/.*|\1|p')
		mkdir plugins && cp -rs '` + strings.Split(providerBinary, "/hashicorp/")[0] + `' "plugins/$registry"
		exec <<<yes` + "\n" + script)
	for _, want := range []string{"Resources: 2 added", `url = "http://198.18.`} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}
