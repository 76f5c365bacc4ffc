package certificate

import (
	"strings"

	"eucad/api/acm/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// describe returns the page's certificate. During a renewal, it has the validations of that.
func describe(r *page.Request) (Summary, wire.CertificateDetail, error) {
	out, err := r.Call[wire.DescribeCertificateOutput](&wire.DescribeCertificateInput{CertificateArn: r.Optional("name")})
	if err != nil {
		return Summary{}, wire.CertificateDetail{}, err
	}
	c := *out.Certificate
	if renewal := c.RenewalSummary; renewal != nil {
		c.DomainValidationOptions = renewal.DomainValidationOptions
	}
	return summarize(&wire.CertificateSummary{CertificateArn: c.CertificateArn, DomainName: c.DomainName,
		Status: c.Status, Type: c.Type, KeyAlgorithm: c.KeyAlgorithm, NotAfter: c.NotAfter}), c, nil
}

func pending(c *wire.CertificateDetail) (all []wire.DomainValidation) {
	for _, v := range c.DomainValidationOptions {
		if query.Val(v.ValidationStatus) == "PENDING_VALIDATION" {
			all = append(all, v)
		}
	}
	return all
}

// ValidatePath is that of the form that creates a certificate's validation records. Package dns has it.
const ValidatePath = "/certificates/validate"

// Pending returns a link to the page's certificate, and its domains that are not validated yet.
func Pending(r *page.Request) (ui.Value, []wire.DomainValidation, error) {
	c, full, err := describe(r)
	return c.Link(), pending(&full), err
}

func detail(r *page.Request) (*ui.Page, error) {
	c, full, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Status", status(c.Status))
	if renewal := full.RenewalSummary; renewal != nil {
		d.Add("Renewal", status(*renewal.RenewalStatus))
	}
	d.Add("Type", c.origin())
	d.Add("Names", ui.Text(strings.Join(full.SubjectAlternativeNames, ", ")))
	d.Add("Expires", c.expires())
	d.Add("Issuer", ui.Text(query.Val(full.Issuer)))
	d.Add("Key", ui.Text(c.KeyAlgorithm))
	d.Add("Serial number", ui.Mono(query.Val(full.Serial)))
	d.Add("Used by", ui.Mono(strings.Join(full.InUseBy, ", ")))
	d.Add("ARN", ui.Mono(c.ARN))
	p := &ui.Page{Title: c.Link().Text, Parent: parent, Live: true, Body: []ui.Component{ui.Box("Details", d)}}
	if c.imported() {
		p.Actions = []ui.Action{r.Action("Replace", page.URL("/certificates/import", "name", c.ARN), "acm:ImportCertificate")}
	} else {
		p.Body = append(p.Body, validationRecords(r, &full))
	}
	if !c.imported() && query.Val(full.Serial) != "" {
		p.Body = append(p.Body, ui.Box("Certificate authority", authority(r, c.ARN)))
	}
	tags, err := Tags(r, c.ARN)
	p.Body = append(p.Body, tagEditor.Section(r, c.ARN, tags, err))
	p.Actions = append(p.Actions,
		r.Action("Delete", page.URL("/certificates/delete", "name", c.ARN), "acm:DeleteCertificate").As(ui.Danger))
	return p, nil
}

func validationRecords(r *page.Request, c *wire.CertificateDetail) ui.Section {
	t := ui.Table{Label: "Validation records", Columns: []string{"Domain", "Status", "Record name", "Value"}}
	for _, v := range c.DomainValidationOptions {
		record := query.Val(v.ResourceRecord)
		t.Add("", ui.Text(*v.DomainName), status(query.Val(v.ValidationStatus)), ui.Mono(query.Val(record.Name)),
			ui.Mono(query.Val(record.Value)))
	}
	s := ui.Box("Validation records",
		ui.Notice{Text: "Each domain needs its CNAME record in one of your public hosted zones, also for renewal."}, t)
	if pending(c) != nil {
		s.Actions = []ui.Action{r.Action("Create records in Route 53", page.URL(ValidatePath, "name", *c.CertificateArn),
			"route53:ChangeResourceRecordSets").As(ui.Primary)}
	}
	return s
}

func authority(r *page.Request, arn string) ui.Component {
	out, err := r.Call[wire.GetCertificateOutput](&wire.GetCertificateInput{CertificateArn: &arn})
	if err != nil {
		return ui.Failed(err)
	}
	return ui.Code{Label: "The CA that clients must trust", Text: query.Val(out.CertificateChain), Filename: "ca.pem"}
}
