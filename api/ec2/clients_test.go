package ec2_test

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"

	"eucad/scripts/tier"
	"eucad/store"
)

// TestClients has clients that people use tell stories, over HTTP and signed. Each call waits until all
// instances have reached the state that they are on the way to, so that the clients find at once
// what they wait for.
func TestClients(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, story := range map[string]struct{ needs, tell []string }{
		"ansible": {[]string{python, "-c", "import boto3, ansible_collections.amazon.aws"},
			[]string{"ansible-playbook", "-i", "localhost,", "testdata/clients/ansible.yml"}},
		"boto":  {[]string{python, "-c", "import boto"}, []string{python, "-P", "testdata/clients/boto.py"}},
		"boto3": {[]string{python, "-c", "import boto3"}, []string{python, "-P", "testdata/clients/boto3.py"}},
		// Node looks for packages beside the script.
		"javascript": {[]string{"sh", "-c", `node -v && cp testdata/clients/javascript.mjs "$0" &&
			ln -s "$(realpath -e ../../build/javascript/node_modules)" "$0" || ! echo "run scripts/test tools"`, dir},
			[]string{"node", dir + "/javascript.mjs"}},
		"libcloud": {[]string{python, "-c", "import libcloud"}, []string{python, "-P", "testdata/clients/libcloud.py"}},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "ansible" {
				tier.Require(t, tier.Clients)
			}
			t.Parallel()
			need(t, exec.Command(story.needs[0], story.needs[1:]...))
			tellStory(t, story.tell...)
		})
	}
}

// TestGoTools has the program in testdata/clients/go ask what tools ask that are built upon AWS's SDK
// for Go. It is a module of its own: the SDK takes minutes to compile and to check, which everyone
// would pay who works on this one.
func TestGoTools(t *testing.T) {
	tier.Require(t, tier.Clients)
	t.Parallel()
	bin := filepath.Join(t.TempDir(), "tools")
	get, build := exec.Command("go", "mod", "download"), exec.Command("go", "build", "-o", bin, ".")
	get.Dir, build.Dir = "testdata/clients/go", "testdata/clients/go"
	need(t, get)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, tool := range []string{"karpenter", "kubernetes", "packer"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			tellStory(t, bin, tool)
		})
	}
}

// need skips the test where a command fails that gets, or looks for, what the test needs.
func need(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		tier.Missing(t, "%s: %v\n%s", cmd, err, out)
	}
}

func tellStory(t *testing.T, command ...string) {
	cmd := exec.Command(command[0], command[1:]...)
	_, cmd.Env = newSite(t).listen()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// listen serves the site on loopback, and returns its URL and the environment of a client of Alice's.
func (c *site) listen() (endpoint string, env []string) {
	c.console = []byte("login: é<&>")
	c.cloud.Release()
	c.must("Action=DisableImageBlockPublicAccess") // Debian's clients lack that action
	var id, secret string
	c.write(func(tx store.Tx) error {
		k, s, err := tx.NewAccessKey(c.ctx(), c.account["alice"])
		id, secret = k.ID, s
		return err
	})
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.rest()
		c.handler.ServeHTTP(w, r)
	}))
	c.t.Cleanup(srv.Close)
	return srv.URL, []string{"HOME=" + c.t.TempDir(), "PATH=/usr/bin:/bin", "LANG=C.UTF-8", "URL=" + srv.URL,
		"AWS_URL=" + srv.URL, "AWS_ENDPOINT_URL=" + srv.URL, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ENDPOINT_URL_EC2=" + srv.URL, "AWS_ENDPOINT_URL_STS=" + srv.URL, "AWS_REGION=test-1",
		"AWS_ACCESS_KEY_ID=" + id, "AWS_SECRET_ACCESS_KEY=" + secret,
		"ACCOUNT=" + c.account["alice"], "IMAGE=" + c.random["ami-#1"], "SNAPSHOT=" + c.random["snap-#1"]}
}
