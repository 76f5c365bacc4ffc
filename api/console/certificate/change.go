package certificate

import (
	"strings"

	"eucad/api/acm/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

func requestForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Request certificate", Parent: parent,
		Intro: "It is issued when your public hosted zones have its validation records, which the next page can create.",
		Form: &ui.Form{Submit: "Request", Permission: "acm:RequestCertificate", Fields: []ui.Field{
			{Name: "DomainName", Label: "Domain name", Required: true, Help: "It may begin with *. to cover subdomains."},
			{Name: "SubjectAlternativeNames", Label: "Other names", Type: ui.TextArea, Help: "One on each line."},
			{Name: "KeyAlgorithm", Label: "Key", Type: ui.Radios, Value: "RSA_2048", Options: []ui.Option{
				{Value: "RSA_2048", Label: "RSA 2048"}, {Value: "EC_prime256v1", Label: "ECDSA P-256"},
				{Value: "EC_secp384r1", Label: "ECDSA P-384"}}},
		}}}, nil
}

func request(r *page.Request) (page.Outcome, error) {
	in := r.Bind(&wire.RequestCertificateInput{ValidationMethod: new("DNS")}, "DomainName", "KeyAlgorithm")
	if names := strings.Fields(r.Value("SubjectAlternativeNames")); len(names) > 0 {
		in.SubjectAlternativeNames = names
	}
	out, err := r.Call[wire.RequestCertificateOutput](in)
	next := link(query.Val(out.CertificateArn)).URL
	return page.Done(next, "Requested a certificate for %s.", r.Value("DomainName")), err
}

func importForm(r *page.Request) (*ui.Page, error) {
	r.PostForm.Del("PrivateKey") // a refused form must not send it back
	p := &ui.Page{Title: "Import certificate", Parent: parent, Intro: "Paste each part in PEM format.",
		Form: &ui.Form{Submit: "Import", Permission: "acm:ImportCertificate", Fields: []ui.Field{
			{Name: "Certificate", Label: "Certificate", Type: ui.TextArea, Required: true},
			{Name: "PrivateKey", Label: "Private key", Type: ui.TextArea, Required: true},
			{Name: "CertificateChain", Label: "Chain", Type: ui.TextArea, Help: "Start with the immediate issuer."},
		}}}
	if arn := r.Value("name"); arn != "" {
		p.Title, p.Parent = "Replace certificate", link(arn)
		p.Intro += " Load balancers switch to the new certificate at once."
	}
	return p, nil
}

func importCertificate(r *page.Request) (page.Outcome, error) {
	in := &wire.ImportCertificateInput{CertificateArn: r.Optional("name"), Certificate: []byte(r.Text("Certificate")),
		PrivateKey: []byte(r.Text("PrivateKey"))}
	if r.Value("CertificateChain") != "" {
		in.CertificateChain = []byte(r.Text("CertificateChain"))
	}
	out, err := r.Call[wire.ImportCertificateOutput](in)
	return page.Done(link(query.Val(out.CertificateArn)).URL, "Imported the certificate."), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	c, _, err := describe(r)
	return ui.Confirmation{Verb: "Delete", What: "the certificate " + c.Link().Text, Parent: c.Link(),
		Permission: "acm:DeleteCertificate",
		Effect:     "This deletes the certificate and its private key. Its validation records stay."}.Page(), err
}

func remove(r *page.Request) (page.Outcome, error) {
	return page.Done(parent.URL, "Deleted the certificate."),
		r.Exec(&wire.DeleteCertificateInput{CertificateArn: r.Optional("name")})
}
