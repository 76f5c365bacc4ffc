package integration

import (
	"encoding/json"
	"html"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/cloudformation/types"
	"eucad/scripts/tier"
)

// TestTypes takes each template in testdata/types through its versions and through rollbacks.
func TestTypes(t *testing.T) {
	t.Parallel()
	all := typeFixtures(t)
	seen, calls := &attributeLog{filled: map[string]bool{}}, &callLog{called: map[string]bool{}}
	t.Cleanup(func() { // after the parallel subtests
		if !t.Failed() {
			seen.check(t, all)
		}
		if seen.finished == len(all) {
			calls.check(t)
		}
	})
	for _, f := range all {
		t.Run(f.name, func(t *testing.T) {
			simulateFaults(t, func(in *injector) {
				runFixture(in.c, f, seen)
				calls.add(in)
			})
		})
	}
}

func runFixture(c *cfntest.Cloud, f *fixture, seen *attributeLog) {
	empty, s := c.Inventory(c.Root), c.Stack("test")
	c.T.Log("create version 1")
	s.Create(f.text, f.args(c, 1)...).ExpectInSync()
	for version := 2; version <= 3; version++ {
		before := s.Resources()
		c.T.Logf("roll back from version %d", version)
		s.Start("UpdateStack", f.failing(c, version), f.args(c, version)...).OK()
		expectOnlySabotage(c, s.Expect("UPDATE_ROLLBACK_COMPLETE"))
		expectSameIDs(c, "the rollback", before, s.ExpectInSync().Resources())

		c.T.Logf("update to version %d", version)
		s.Update(f.with(c, attributeProbe, probeOf(f.resources(c, version))), f.args(c, version)...).ExpectInSync()
		if failures := s.Events().LastOperation().Failures(); len(failures) > 0 {
			c.T.Errorf("the update to version %d left resources behind:\n%s", version, failures)
		}
		if version == 2 {
			expectSameIDs(c, "version 2", before, s.Resources())
		}
		seen.add(c, s)
	}
	c.T.Log("delete")
	s.Delete()
	c.ExpectInventory(empty)

	if tier.Full() {
		c.T.Log("roll back the creation of version 3")
		s.Start("CreateStack", f.failing(c, 3), f.args(c, 3)...).OK()
		expectOnlySabotage(c, s.Expect("ROLLBACK_COMPLETE"))
		c.ExpectInventory(empty)
	}
	seen.finish()
}

func expectOnlySabotage(c *cfntest.Cloud, s *cfntest.Stack) {
	c.T.Helper()
	if failures := s.Events().LastOperation().Failures(); len(failures) != 1 || failures[0].Name != saboteur {
		c.T.Fatalf("only %s should fail, but the failures are:\n%s", saboteur, failures)
	}
}

func expectSameIDs(c *cfntest.Cloud, what string, before, after map[string]cfntest.Resource) {
	c.T.Helper()
	for name, old := range before {
		kind := types.All()[old.Type]
		renews := kind != nil && kind.Recreate || old.Type == "AWS::EC2::NetworkInterfaceAttachment" // attached again
		if next, kept := after[name]; kept && next.ID != old.ID && !renews {
			c.T.Errorf("%s replaced %s: %s became %s", what, name, old.ID, next.ID)
		}
	}
}

// attributeProbe names a resource whose metadata has all attributes of the others. Outputs could not hold lists.
const attributeProbe = "AllAttributes"

func probeOf(resources []*template.Resource) map[string]any {
	metadata := map[string]any{}
	for _, r := range resources {
		if kind := types.All()[r.Type]; kind != nil {
			for attribute := range kind.Attributes {
				metadata[r.Name+" "+r.Type+"."+attribute] = map[string]any{"Fn::GetAtt": []string{r.Name, attribute}}
			}
		}
	}
	return map[string]any{"Type": "AWS::CloudFormation::WaitConditionHandle", "Metadata": metadata}
}

// An attributeLog records which attributes have had a value in any template.
type attributeLog struct {
	mu       sync.Mutex
	filled   map[string]bool // by "AWS::EC2::VPC.CidrBlock"
	finished int             // templates
}

func (l *attributeLog) add(c *cfntest.Cloud, s *cfntest.Stack) {
	var values map[string]any
	metadata := s.Call("DescribeStackResource", "--LogicalResourceId="+attributeProbe).OK().Field("Metadata")
	if metadata != "" {
		c.Must(json.Unmarshal([]byte(html.UnescapeString(metadata)), &values))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, value := range values {
		_, attribute, _ := strings.Cut(key, " ")
		l.filled[attribute] = l.filled[attribute] || !slices.Contains([]string{"", "[]", "{}"}, resource.JSON(value))
	}
}

func (l *attributeLog) finish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.finished++
}

// check fails for each attribute that never had a value. If only some templates ran, it logs them instead.
func (l *attributeLog) check(t *testing.T, all []*fixture) {
	report := t.Errorf
	if l.finished < len(all) {
		report = t.Logf
	}
	var excused []string
	for _, f := range all {
		excused = append(excused, resource.AsValues(f.document.Metadata).Strings("EmptyAttributes")...)
	}
	for _, attribute := range slices.Sorted(maps.Keys(l.filled)) {
		if !l.filled[attribute] && !slices.Contains(excused, attribute) {
			report("%s never has a value: give it one, or list it in a template's Metadata.EmptyAttributes", attribute)
		}
	}
}

func TestEveryTypeHasATemplate(t *testing.T) {
	t.Parallel()
	// This one needs the operator's grant, and is in TestEC2LocalGateway.
	used := map[string]bool{"AWS::EC2::LocalGatewayRouteTableVPCAssociation": true}
	for _, f := range typeFixtures(t) {
		for _, r := range f.document.Resources() {
			used[r.Type] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(types.All())) {
		if !used[name] {
			t.Errorf("%s is in no template in testdata/types", name)
		}
	}
}
