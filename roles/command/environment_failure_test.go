package command

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
)

func TestFailedExportsDisableEarlierCredentials(t *testing.T) {
	c := newCloud(t)
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	earlier := c.eucad("credentials", "--env")
	for _, line := range []string{
		"credentials --env --account Cy.Lee --dir " + c.dir,
		"credentials --account --env --dir " + c.dir, // an unset variable
		"credentials --env --acount admin --dir " + c.dir,
		"credentials --env admin --dir " + c.dir,
		"credentials --env --wait 0s --dir " + t.TempDir(),
		"sim env --endpoint " + other.URL,
	} {
		var out strings.Builder
		if err := Run(t.Context(), strings.Fields("eucad "+line), &out, program); err == nil {
			t.Fatalf("%s succeeded", line)
		}
		const script = `eval "$1"; eval "$2"; echo $? $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY`
		shown, err := exec.Command("sh", "-c", script, "sh", earlier, out.String()).CombinedOutput()
		got := strings.Fields(string(shown))
		if err != nil || len(got) != 3 || got[0] != "1" {
			t.Fatalf("%s: the shell shows %q, %v; want the status 1 and a key", line, shown, err)
		}
		if status, body := c.as(got[1], got[2], "Action=DescribeVpcs"); status != http.StatusUnauthorized {
			t.Errorf("%s: a later call gets %d %s", line, status, body)
		}
	}
}
