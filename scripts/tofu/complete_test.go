package tofu

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/roles/config/configtest"
	"eucad/roles/sim"
)

// creates matches the actions that can create a resource or a setting, and so can bring a new resource type.
var creates = regexp.MustCompile(
	`^(Accept|Allocate|Associate|Attach|Authorize|Copy|Create|Enable|Import|Purchase|Put|Register|Request|Run)`)

// withoutResourceType lists such actions that no resource type of the provider calls. Its resource type for
// Capacity Blocks leaves attributes unknown in provider 6.46, and so fails.
var withoutResourceType = strings.Fields(`AttachInstances
	CreateKeyPair CreateReplaceRootVolumeTask CreateSnapshots EnableImage
	EnableRule PutEvents PutLogEvents
	EnableImageDeregistrationProtection EnableMFADevice EnableVolumeIO ImportImage PurchaseCapacityBlock PutSnapshotBlock
	EnableAlarmActions PutMetricData CreateChangeSet`)

// Every served action that creates something belongs to a resource type. Every resource type is in a configuration.
func TestEveryTypeIsTested(t *testing.T) {
	t.Parallel()
	listed := slices.Clone(withoutResourceType)
	for _, rt := range resourceTypes {
		listed = append(listed, strings.Fields(rt.actions)...)
	}
	for _, action := range servedActions(t) {
		if creates.MatchString(action) && !slices.Contains(listed, action) {
			t.Errorf("add %s to its entry in resourceTypes, or to withoutResourceType", action)
		}
	}

	const pattern = "testdata/configurations/*.tf"
	found := findAll(t, pattern, `(?m)^resource "(\w+)"`)
	for _, name := range slices.Sorted(maps.Keys(resourceTypes)) {
		if !found[name] {
			t.Errorf("%s lacks %s", pattern, name)
		}
		delete(found, name)
	}
	for name := range found {
		t.Errorf("resourceTypes lacks %s, which is in %s", name, pattern)
	}
}

func servedActions(t *testing.T) (actions []string) {
	o := sim.Options{Config: configtest.WithoutBackups()}
	o.Config.Dir = t.TempDir()
	c := sim.New(o)
	defer c.Close()
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, s := range c.FrontEnd().Services() {
		actions = append(actions, s.Served()...)
	}
	return actions
}

// findAll returns what the expression's group matches in the files of a pattern.
func findAll(t *testing.T, pattern, expression string) map[string]bool {
	found := map[string]bool{}
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(expression).FindAllSubmatch(text, -1) {
			found[string(m[1])] = true
		}
	}
	return found
}
