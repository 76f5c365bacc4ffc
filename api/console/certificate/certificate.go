// Package certificate has the console's pages for AWS Certificate Manager.
// Their URLs have an ARN in the parameter name.
package certificate

import (
	"cmp"
	"path"
	"strings"
	"time"

	"eucad/api/acm/wire"
	"eucad/api/console/cache"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

// Register adds the pages.
func Register(o page.Router) {
	stack := owner.Of("AWS::CertificateManager::")
	o.Page("/certificates", list)
	o.Page("/certificates/detail", stack.Mark(detail))
	o.Form("/certificates/request", requestForm, request)
	o.Form("/certificates/import", importForm, importCertificate)
	o.Form("/certificates/delete", stack.Mark(deleteForm), remove)
	tagEditor.Register(o)
}

var parent = ui.Link("Certificates", "/certificates")

var tagEditor = tagform.Editor{
	Path: "/certificates", Link: link, Read: Tags,
	AddAction: "acm:AddTagsToCertificate", RemoveAction: "acm:RemoveTagsFromCertificate",
	AddInput: func(arn string, t tagform.Tag) any {
		return &wire.AddTagsToCertificateInput{CertificateArn: &arn, Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(arn, key string) any {
		return &wire.RemoveTagsFromCertificateInput{CertificateArn: &arn, Tags: []wire.Tag{{Key: &key}}}
	},
}

// A Summary is a certificate in a list.
type Summary struct {
	ARN, DomainName, Status, Type, KeyAlgorithm string
	Names                                       []string
	NotAfter                                    float64 // in Unix seconds; 0 until it is issued
}

func summarize(c *wire.CertificateSummary) Summary {
	s := Summary{ARN: *c.CertificateArn, DomainName: query.Val(c.DomainName), Status: *c.Status, Type: *c.Type,
		KeyAlgorithm: query.Val(c.KeyAlgorithm), Names: c.SubjectAlternativeNameSummaries}
	if c.NotAfter != nil {
		s.NotAfter = float64(c.NotAfter.Unix())
	}
	return s
}

func link(arn string) ui.Value {
	return ui.Link(path.Base(arn), page.URL("/certificates/detail", "name", arn))
}

// Link leads to the certificate's page.
func (s *Summary) Link() ui.Value {
	return ui.Link(cmp.Or(s.DomainName, path.Base(s.ARN)), link(s.ARN).URL)
}

func (s *Summary) imported() bool { return s.Type == "IMPORTED" }

func (s *Summary) origin() ui.Value {
	if s.imported() {
		return ui.Text("Imported")
	}
	return ui.Text("Requested")
}

func (s *Summary) expires() ui.Value {
	if s.NotAfter == 0 {
		return ui.Text("")
	}
	return ui.Time(time.Unix(int64(s.NotAfter), 0))
}

func status(s string) ui.Value {
	tone := ui.Bad
	if s == "ISSUED" || s == "SUCCESS" {
		tone = ui.Good
	} else if strings.HasPrefix(s, "PENDING") {
		tone = ui.Busy
	}
	return ui.Badge(strings.ToLower(strings.ReplaceAll(s, "_", " ")), tone)
}

// List returns the account's certificates, with keys of any type.
func List(r *page.Request) ([]Summary, error) {
	return page.Items(r, page.Collection[Summary]{Name: "certificates", Table: "acm_certificate",
		Key:  func(x *Summary) (id, order string) { return x.ARN, "as created" },
		List: func([]string) ([]Summary, error) { return readAll(r) }})
}

func readAll(r *page.Request) ([]Summary, error) {
	in := &wire.ListCertificatesInput{Includes: &wire.Filters{KeyTypes: []string{"RSA_1024", "RSA_2048", "RSA_3072",
		"RSA_4096", "EC_prime256v1", "EC_secp384r1", "EC_secp521r1"}}}
	all, err := r.All(in,
		func(out *wire.ListCertificatesOutput) []wire.CertificateSummary { return out.CertificateSummaryList })
	for _, c := range all {
		r.ValidUntil(query.Val(c.NotAfter)) // its status
	}
	return service.Convert(all, summarize), err
}

// Tags returns those of a certificate.
func Tags(r *page.Request, arn string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForCertificateOutput](&wire.ListTagsForCertificateInput{CertificateArn: &arn})
	return tagform.From(out.Tags), err
}

func list(r *page.Request) (*ui.Page, error) {
	request := r.Action("Request certificate", "/certificates/request", "acm:RequestCertificate")
	t := ui.Table{Label: "Certificates", Columns: []string{"Domain", "Status", "Type", "Key", "Expires"},
		Empty: ui.Empty{Text: "No certificates yet. Request or import one to serve HTTPS from a load balancer.",
			Actions: []ui.Action{request}}}
	read := func(rows *page.Rows) error {
		all, err := List(r)
		for _, c := range all {
			rows.Add(c.ARN, c.Link(), status(c.Status), c.origin(), ui.Text(c.KeyAlgorithm), c.expires())
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Status"},
		Watch: cache.Tables("acm_certificate")})
	return &ui.Page{Title: "Certificates", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Import", "/certificates/import", "acm:ImportCertificate"),
			request.As(ui.Primary)}}, err
}
