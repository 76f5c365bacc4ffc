// Package dns has the console's pages for Route 53: hosted zones, records and health checks.
package dns

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/certificate"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

type pages struct{ admin *admin.Client }

// Register adds the pages. AWS has no action for an account's domains, so they come from the admin API.
func Register(o page.Router, adminAPI http.Handler) {
	p := pages{admin.NewLocalClient(adminAPI)}
	stack := owner.Of("AWS::Route53::")
	recordStack := owner.Finder(func(r *page.Request) []owner.Owner { // its ID is its name as the template spells it
		const kind = "AWS::Route53::RecordSet"
		name := DisplayName(new(r.Value("name")))
		return []owner.Owner{owner.Find(r, kind, name), owner.Find(r, kind, name+".")}
	})
	o.Page("/hosted-zones", p.zoneList)
	o.Page("/hosted-zones/{id}", stack.Mark(p.zoneDetail))
	o.Form("/hosted-zones/create", p.createZoneForm, createZone)
	o.Form("/hosted-zones/{id}/edit", commentForm, setComment)
	o.Form("/hosted-zones/{id}/delete", stack.Mark(deleteZoneForm), deleteZone)
	o.Form("/hosted-zones/{id}/associate", associateForm, associate)
	o.Form("/hosted-zones/{id}/disassociate", disassociateForm, disassociate)
	o.Form("/hosted-zones/{id}/records/create", createRecordForm, createRecord)
	o.Form("/hosted-zones/{id}/records/edit", recordStack.Mark(editRecordForm), editRecord)
	o.Form("/hosted-zones/{id}/records/delete", recordStack.Mark(deleteRecordForm), deleteRecord)
	o.Form(certificate.ValidatePath, validateForm, validate)
	Zones.editor().Register(o)

	o.Page("/health-checks", checkList)
	o.Page("/health-checks/{id}", stack.Mark(checkDetail))
	o.Form("/health-checks/create", createCheckForm, createCheck)
	o.Form("/health-checks/{id}/edit", stack.Mark(editCheckForm), editCheck)
	o.Form("/health-checks/{id}/delete", stack.Mark(deleteCheckForm), deleteCheck)
	Checks.editor().Register(o)
}

// pathID returns the ID of the resource that the page is about.
func pathID(r *page.Request) *string { return new(r.PathValue("id")) }

// reference returns a caller reference with which a form that is sent twice creates one resource.
func reference(r *page.Request) *string {
	return new("console-" + cmp.Or(r.ClientToken(), rand.Text()))
}

func numberField(name, label string, value *int64) ui.Field {
	f := ui.Field{Name: name, Label: label, Type: ui.Integer}
	if value != nil {
		f.Value, f.Required = strconv.FormatInt(*value, 10), true
	}
	return f
}

func checkbox(name, label string, value *bool) ui.Field {
	return ui.Field{Name: name, Label: label, Type: ui.Checkbox, Value: strconv.FormatBool(query.Val(value))}
}

// DisplayName returns a name as people write it.
func DisplayName(name *string) string {
	return strings.TrimSuffix(strings.ReplaceAll(query.Val(name), `\052`, "*"), ".")
}
