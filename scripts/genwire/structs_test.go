package main

import (
	"os"
	"strings"
	"testing"
)

const service2 = `{
"metadata": {"apiVersion": "2020-01-01", "protocol": "json", "serviceId": "Foo Bar", "endpointPrefix": "foo"},
"operations": {"ListFoos": {"input": {"shape": "In"}, "output": {"shape": "Out"}, "errors": [{"shape": "Gone"}]}},
"shapes": {
	"In": {"type": "structure", "required": ["names"],
		"members": {"names": {"shape": "Names"}, "From": {"shape": "Name"}, "Region": {"shape": "Name"}}},
	"Out": {"type": "structure", "members": {"Next": {"shape": "Name"}}},
	"Names": {"type": "list", "max": 5, "member": {"shape": "Name"}},
	"Name": {"type": "string", "pattern": "\\u0041+"},
	"Gone": {"type": "structure", "error": {"code": "NoFoo", "httpStatusCode": 404}}}}`

func TestStructsCarryTheModel(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/__init__.py", "__version__ = '1.2.3'")
	write(t, dir+"/data/foo/2020-01-01/service-2.json", service2)
	write(t, dir+"/data/foo/2020-01-01/paginators-1.json",
		`{"pagination": {"ListFoos": {"input_token": "From", "output_token": "Next"}}}`)
	write(t, dir+"/wire.go", "//genwire:set List*.Region unsupported=true pattern=\n")
	m, err := readBotocore(dir, "foo", "")
	if err == nil {
		err = generateStructs(m, m.Actions, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	types, _ := os.ReadFile(dir + "/types.gen.go")
	model, _ := os.ReadFile(dir + "/model.gen.go")
	got := strings.Join(strings.Fields(strings.ReplaceAll(string(types)+string(model), "`", "'")), " ")
	for _, want := range []string{
		`Names []string 'item.pattern:"\\x{0041}+" max:"5" name:"names" required:"true"'`,
		`From *string 'role:"page-token"'`, `Next *string 'role:"page-token"'`, `Region *string 'unsupported:"true"'`,
		`{Code: "NoFoo", Status: 404}`, "botocore 1.2.3",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the package lacks %s:\n%s", want, got)
		}
	}
	if generateStructs(m, m.Actions, dir) == nil {
		t.Error("a directive without an effect was accepted")
	}
}
