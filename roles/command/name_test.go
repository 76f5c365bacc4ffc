package command

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

func TestListsShowNamesAndOwners(t *testing.T) {
	c := newTenant(t)
	name := func(id, name string) {
		body := c.call("Action=CreateTags&Tag.1.Key=Name&ResourceId.1=" + id + "&Tag.1.Value=" + url.QueryEscape(name))
		if errorCode.MatchString(body) {
			t.Fatal(body)
		}
	}
	root := c.first(volumeID, c.call("Action=DescribeVolumes"))
	spare := c.first(volumeID, c.call("Action=CreateVolume&Size=3&AvailabilityZone=eucad-1a"))
	name(c.id, "web\t\u009b2J\n\u202e1")
	name(root, strings.Repeat("x", 200))
	name(spare, "old data")
	const web = "web2J1"

	c.prints("instances -A", c.id+` alice .* running .* 198\.18\.\S+ `+web+` -$`)
	if got := c.ask("instances", program); !strings.Contains(got, "add --all-accounts") {
		t.Errorf("eucad instances says %q of alice's instance", got)
	}
	c.prints("volume list", "^"+root+` alice eucad-1a default gp\d \d+ in-use `+c.id+` x{39}…$`)
	c.prints("volume list --account alice --pool default", "^"+spare+` alice .* 3 \w+ - old data$`)
	c.prints("volume list --account admin", `NAME\n\z`)
	c.prints("volume list --account nobody", "There is no account")
	c.prints("volume list --pool /mnt", "no pools")
	c.prints("explain "+root, `(?s)account alice \(`+c.Account+`\).*pool is default.*attached to `+c.id+` \(`+web)
	c.prints("events", ` alice instance `+c.id+` \(`+web+`\) running`)
	c.prints("events", ` alice internet gateway igw-\w+ created or updated$`)
	c.prints("image list", `^ami-\w+ admin `)
	c.prints("node drain --dry-run sim-eucad-1a-1", c.id+` alice .* `+web+` .*the zone has no other node$`)

	c.eucad("recycle-bin", "set", "--clients")
	c.until(func() bool { return strings.Contains(c.call("Action=DeleteVolume&VolumeId="+spare), "true") })
	c.prints("recycle-bin list", "^"+spare+` alice .* safety net old data$`)
	if out := c.eucad("volume", "list"); strings.Contains(out, spare) {
		t.Errorf("a deleted volume is listed:\n%s", out)
	}

	c.eucad("instance", "terminate", "--yes", "--force", c.id)
	c.until(func() bool { return strings.Contains(c.eucad("instances", "-A", "--state", "terminated"), c.id) })
	c.prints("instances -A", `WHY\n\z`)
	c.prints("instances -A --json", c.id)
}

func TestMessagesNameTheCause(t *testing.T) {
	dir := t.TempDir()
	c := &simCloud{t: t, dir: dir}
	if got := c.ask("backup list", program); !regexp.MustCompile(`no backup yet.*\s+<nil>$`).MatchString(got) {
		t.Errorf("before the first backup: %q", got)
	}
	c.prints("backup list --dir "+filepath.Join(dir, "typo"), "name the front end's with --dir")

	for kind, want := range map[string]string{"sim": "simulated nodes", "kvm": "has only one host"} {
		ctx := admin.InProcess(t.Context(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/nodes" {
				fmt.Fprintf(w, `[{"kind": %q}]`, kind)
				return
			}
			http.Error(w, `{"code": "`+admin.SingleHost+`", "message": "no"}`, http.StatusBadRequest)
		}))
		err := Run(ctx, strings.Fields("eucad node maintain --run true --allow-outage --dir "+dir), io.Discard, program)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("node maintain with a %s node: %v, want %q", kind, err, want)
		}
	}

	if _, err := os.Stat(deploy.ConfFile); err == nil {
		t.Skip("eucad setup would change this host's service")
	}
	if err := os.WriteFile(filepath.Join(dir, "up.env"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.prints("setup --log debug", "EUCAD_FLAGS")
}
