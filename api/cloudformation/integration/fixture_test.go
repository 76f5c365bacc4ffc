package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/cloudformation/template"
)

// A fixture is a template with the parameter Version, and optionally ImageId. Version 2 changes its resources in place,
// and version 3 replaces some. Its Metadata may list, as EmptyAttributes, those that are rightly without a value.
type fixture struct {
	name, text string
	document   *template.Document
}

func newFixture(t testing.TB, name, text string) *fixture {
	t.Helper()
	d, err := template.Parse([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return &fixture{name, text, d}
}

// typeFixtures returns the templates in testdata/types.
func typeFixtures(t testing.TB) (all []*fixture) {
	t.Helper()
	files, _ := filepath.Glob("testdata/types/*.yaml") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, newFixture(t, strings.TrimSuffix(filepath.Base(file), ".yaml"), string(text)))
	}
	return all
}

// args returns the parameters of a version.
func (f *fixture) args(c *cfntest.Cloud, version int) []string {
	args := []string{"Version=" + strconv.Itoa(version)}
	for _, p := range f.document.Parameters {
		switch p.Name {
		case "ImageId":
			args = append(args, "ImageId="+c.Image)
		case "CodeKey":
			args = append(args, "CodeKey="+uploadCode(c))
		case "NestedURL":
			args = append(args, "NestedURL="+c.Upload(nestedTemplate))
		}
	}
	return args
}

// resources returns those whose conditions hold in a version.
func (f *fixture) resources(c *cfntest.Cloud, version int) []*template.Resource {
	c.T.Helper()
	scope := template.Scope{Parameters: map[string]string{"Version": strconv.Itoa(version)}, Unknown: map[string]bool{},
		AccountID: c.Root.Account, Region: "test-1", StackName: "test", SkipRules: true}
	for _, p := range f.document.Parameters {
		if p.Name != "Version" {
			scope.Unknown[p.Name] = true
		}
	}
	bound, err := f.document.Bind(scope)
	c.Must(err)
	return bound.Resources
}

// with returns the template with one more resource.
func (f *fixture) with(c *cfntest.Cloud, name string, resource map[string]any) string {
	c.T.Helper()
	var root, added yaml.Node
	c.Must(yaml.Unmarshal([]byte(f.text), &root))
	c.Must(added.Encode(map[string]any{name: resource}))
	sections := root.Content[0].Content
	i := slices.IndexFunc(sections, func(n *yaml.Node) bool { return n.Value == "Resources" })
	sections[i+1].Content = append(sections[i+1].Content, added.Content...)
	text, err := yaml.Marshal(&root)
	c.Must(err)
	return string(text)
}

// saboteur names the resource that failing adds.
const saboteur = "FailsLast"

// failing returns a template in which an operation fails once all else is done.
func (f *fixture) failing(c *cfntest.Cloud, version int) string {
	c.T.Helper()
	var names []string
	for _, r := range f.resources(c, version) {
		names = append(names, r.Name)
	}
	return f.with(c, saboteur, map[string]any{"Type": "AWS::CloudFormation::WaitCondition", "DependsOn": names,
		"CreationPolicy": map[string]any{"ResourceSignal": map[string]any{"Timeout": "PT1S"}}})
}
