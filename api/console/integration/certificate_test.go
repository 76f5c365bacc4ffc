package integration

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

func TestCertificatePages(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/certificates").Has("No certificates yet").Click("Request certificate").
		Fill("Domain name", "eucad.internal").Press("Request").Refused("Domain name", "").
		Fill("Domain name", "example.com").Fill("Other names", "a.example.com\nb.example.com").Press("Request").
		Has("pending validation", ".b.example.com.", "acm-validations.aws")
	p.Click("Create records in Route 53").Has("no public hosted zone for these domains: example.com").
		Click("Create hosted zone").Fill("Domain name", "a.example.com").Press("Create")
	p.Click("Create records in Route 53").Press("Create records").
		Has("records of a.example.com.", "zone for example.com, b.example.com.", "a.example.com success")
	b.Get("/hosted-zones/create").Fill("Domain name", "example.com").Press("Create")
	p.Click("Create records in Route 53").Press("Create records").Has("records of example.com, b.example.com.")
	for changed := s.FrontEnd().DB().Changed(); !strings.Contains(b.Get(p.URL).HTML(), ">issued<"); {
		<-changed
		changed = s.FrontEnd().DB().Changed()
	}
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	b.Get("/search?q=blue").Has("example.com")
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Delete", "Add tag")
	p.Click("Delete").Press("Delete").Has("No certificates yet")

	server := httptest.NewTLSServer(nil) // for its certificate
	server.Close()
	der, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	s.Must(err)
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	body := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	b.Get("/certificates/import").Fill("Certificate", "wrong").Fill("Private key", key).Press("Import").
		Has("Unable to parse").Lacks("PRIVATE KEY").
		Fill("Certificate", body).Fill("Private key", key).Press("Import").Has("issued", "example.com").
		Click("Replace").Fill("Certificate", body).Fill("Private key", key).Press("Import").
		Click("Delete").Press("Delete").Has("No certificates yet")
}
