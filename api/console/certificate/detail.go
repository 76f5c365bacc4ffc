package certificate

import (
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

type certificate struct {
	Summary
	Issuer, Serial                   string
	SubjectAlternativeNames, InUseBy []string
	DomainValidationOptions          []Validation
	RenewalSummary                   *struct {
		RenewalStatus           string
		DomainValidationOptions []Validation
	}
}

// A Validation has the CNAME record that proves control of a domain.
type Validation struct {
	DomainName, ValidationStatus string
	ResourceRecord               struct{ Name, Value string }
}

func describe(r *page.Request) (*certificate, error) {
	var out struct{ Certificate certificate }
	err := r.JSON("acm:DescribeCertificate", input{"CertificateArn": r.Value("name")}, &out)
	if renewal := out.Certificate.RenewalSummary; renewal != nil {
		out.Certificate.DomainValidationOptions = renewal.DomainValidationOptions
	}
	return &out.Certificate, err
}

func (c *certificate) pending() (all []Validation) {
	for _, v := range c.DomainValidationOptions {
		if v.ValidationStatus == "PENDING_VALIDATION" {
			all = append(all, v)
		}
	}
	return all
}

// ValidatePath is that of the form that creates a certificate's validation records. Package dns has it.
const ValidatePath = "/certificates/validate"

// Pending returns a link to the page's certificate, and its domains that are not validated yet.
func Pending(r *page.Request) (ui.Value, []Validation, error) {
	c, err := describe(r)
	return c.Link(), c.pending(), err
}

func detail(r *page.Request) (*ui.Page, error) {
	c, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Status", status(c.Status))
	if renewal := c.RenewalSummary; renewal != nil {
		d.Add("Renewal", status(renewal.RenewalStatus))
	}
	d.Add("Type", c.origin())
	d.Add("Names", ui.Text(strings.Join(c.SubjectAlternativeNames, ", ")))
	d.Add("Expires", c.expires())
	d.Add("Issuer", ui.Text(c.Issuer))
	d.Add("Key", ui.Text(c.KeyAlgorithm))
	d.Add("Serial number", ui.Mono(c.Serial))
	d.Add("Used by", ui.Mono(strings.Join(c.InUseBy, ", ")))
	d.Add("ARN", ui.Mono(c.ARN))
	p := &ui.Page{Title: c.Link().Text, Parent: parent, Live: true, Body: []ui.Component{ui.Box("Details", d)}}
	if c.imported() {
		p.Actions = []ui.Action{r.Action("Replace", page.URL("/certificates/import", "name", c.ARN), "acm:ImportCertificate")}
	} else {
		p.Body = append(p.Body, validationRecords(r, c))
	}
	if !c.imported() && c.Serial != "" {
		p.Body = append(p.Body, ui.Box("Certificate authority", authority(r, c)))
	}
	tags, err := Tags(r, c.ARN)
	p.Body = append(p.Body, tagEditor.Section(r, c.ARN, tags, err))
	p.Actions = append(p.Actions,
		r.Action("Delete", page.URL("/certificates/delete", "name", c.ARN), "acm:DeleteCertificate").As(ui.Danger))
	return p, nil
}

func validationRecords(r *page.Request, c *certificate) ui.Section {
	t := ui.Table{Label: "Validation records", Columns: []string{"Domain", "Status", "Record name", "Value"}}
	for _, v := range c.DomainValidationOptions {
		t.Add("", ui.Text(v.DomainName), status(v.ValidationStatus), ui.Mono(v.ResourceRecord.Name),
			ui.Mono(v.ResourceRecord.Value))
	}
	s := ui.Box("Validation records",
		ui.Notice{Text: "Each domain needs its CNAME record in one of your public hosted zones, also for renewal."}, t)
	if c.pending() != nil {
		s.Actions = []ui.Action{r.Action("Create records in Route 53", page.URL(ValidatePath, "name", c.ARN),
			"route53:ChangeResourceRecordSets").As(ui.Primary)}
	}
	return s
}

func authority(r *page.Request, c *certificate) ui.Component {
	var out struct{ CertificateChain string }
	if err := r.JSON("acm:GetCertificate", input{"CertificateArn": c.ARN}, &out); err != nil {
		return ui.Failed(err)
	}
	return ui.Code{Label: "The CA that clients must trust", Text: out.CertificateChain, Filename: "ca.pem"}
}
