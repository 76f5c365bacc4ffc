package model

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
)

// The new binary examines a cloud of the last release without changing it, and names only the steps that affect it.
func TestUpgradeSteps(t *testing.T) {
	t.Parallel()
	c, _ := unpackRelease(t, lastRelease)
	steps := func(settings ...string) (notes, obstacles string) {
		c.front.env = append([]string{"EUCAD_ROLE=frontend"}, settings...)
		var found []admin.Finding
		c.must(json.Unmarshal([]byte(c.eucad("doctor", "--upgrade-from", "0.11.0", "--json")), &found))
		for _, f := range found {
			if f.Note {
				notes += f.What + "\n"
			} else {
				obstacles += f.What + "\n"
			}
		}
		return notes, obstacles
	}
	plain, obstacles := steps()
	if obstacles != "" || !strings.Contains(plain, "encrypt launch templates") {
		t.Fatalf("an ordinary cloud has the notes %q and the obstacles %q", plain, obstacles)
	}

	c.editDatabase(c.path("front/eucad.db"), `
		INSERT INTO sns_subscription VALUES
			('a', '1', 't', 0, '{"ARN": "printer", "Protocol": "http", "Endpoint": "http://10.77.0.2:8080/"}'),
			('b', '1', 't', 0, '{"ARN": "internet", "Protocol": "https", "Endpoint": "https://203.0.113.1/"}');
		INSERT INTO iam_oidc_provider VALUES ('a', '1', '{"AccountID": "1", "URL": "127.0.0.1:8443/realm"}');
		INSERT INTO route53_health_check VALUES ('a', '1', '{"ID": "mirror", "Config": {"Addr": "10.77.0.3"}}');
		INSERT INTO ssm_document_version VALUES ('a', '1', '{"Name": "keyed", "Source": "inputs:\n  kmsKeyId: alias/a"}'),
			('b', '1', '{"Name": "unkeyed", "Source": "{\"kmsKeyId\": \"\"}"}')`)
	before, err := os.ReadFile(c.path("front/eucad.db"))
	c.must(err)
	c.must(os.WriteFile(c.path("prices.json"), []byte(`{"Prices": [], "Prices": []}`), 0o600))

	for _, tt := range []struct {
		settings []string
		want     []string
		obstacle string
	}{
		{want: []string{"printer", "mirror", "/realm", ": keyed"}},
		{settings: []string{"EUCAD_GUESTS_REACH=all"}, want: []string{"/realm", ": keyed"}},
		{settings: []string{"EUCAD_SNS_REACH=10.77.0.0/24,127.0.0.1/32"}, want: []string{"mirror", ": keyed"}},
		{settings: []string{"EUCAD_GUESTS_REACH=none", "EUCAD_SMTP=smtp://mail.example:25", "EUCAD_SMTP_FROM=a@b.example",
			"EUCAD_PRICES=" + c.path("prices.json")}, want: []string{"/realm", ": keyed", "STARTTLS"}, obstacle: "prices.json"},
		{settings: []string{"EUCAD_BACKUP_EVERY=3 days"}, obstacle: "EUCAD_BACKUP_EVERY"},
	} {
		notes, obstacles := steps(tt.settings...)
		got := map[string]bool{}
		for _, word := range []string{"printer", "internet", "mirror", "/realm", ": keyed", "unkeyed", "STARTTLS"} {
			if strings.Contains(notes, word) {
				got[word] = true
			}
		}
		if !slices.Equal(slices.Sorted(maps.Keys(got)), slices.Sorted(slices.Values(tt.want))) {
			t.Errorf("%q: the notes should name %q:\n%s", tt.settings, tt.want, notes)
		}
		if (obstacles == "") != (tt.obstacle == "") || !strings.Contains(obstacles, tt.obstacle) {
			t.Errorf("%q: obstacles = %q, want %q", tt.settings, obstacles, tt.obstacle)
		}
	}
	if after, _ := os.ReadFile(c.path("front/eucad.db")); !slices.Equal(before, after) {
		t.Error("the check has changed the store")
	}
}

func TestUpgradeStepForALargeStore(t *testing.T) {
	t.Parallel()
	c, _ := unpackRelease(t, lastRelease)
	c.front.env = []string{"EUCAD_ROLE=frontend"}
	c.run("mv", c.front.dir, c.path("unpacked"))
	c.smallDisk(c.front.dir, 20) // of which the fixture's store is more than one account's share
	c.run("cp", "-a", c.path("unpacked")+"/.", c.front.dir)
	c.wantParts(c.eucad("doctor", "--upgrade-from", "0.11.0"), "unable to add more", "store-share")
}
