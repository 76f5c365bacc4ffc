package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud/authority"
	"eucad/store/module/acm"
	"eucad/store/module/elb"
	"eucad/store/module/route53"
)

// acmKind is the CA of Certificate Manager. It is only in the store, so no host or standby has to follow a replacement.
const acmKind authority.Kind = "acm"

func (s *Server) handleCertificates(mux *http.ServeMux) {
	mux.Handle("POST /cas/acm/replace", s.changeACM("ReplaceCA", s.beginACM))
	mux.Handle("POST /cas/acm/finish", s.changeACM("FinishCAReplacement", (*acm.CloudCA).Finish))
	mux.Handle("GET /domains/{domain}/notes", answer(s.domainNotes))
}

func (s *Server) beginACM(ca *acm.CloudCA, ctx context.Context, tx store.Tx) error {
	domains, err := route53.CertifiedDomains(ctx, tx, s.Site)
	if err != nil {
		return err
	}
	return ca.Begin(ctx, tx, domains)
}

func (s *Server) changeACM(action string, change func(*acm.CloudCA, context.Context, store.Tx) error) http.Handler {
	return answer(func(r *http.Request) ([]CA, error) {
		ctx := audited(r, action)
		r.SetPathValue("kind", string(acmKind)) // for the audit trail
		err := s.DB.Write(ctx, func(tx store.Tx) error {
			ca, err := acm.ReadCloudCA(ctx, tx.Rx)
			if err != nil {
				return err
			}
			return cmp.Or(change(&ca, ctx, tx), tx.Audit(ctx))
		})
		if err != nil {
			return nil, err
		}
		return s.describeACM(ctx)
	})
}

func (s *Server) describeACM(ctx context.Context) (out []CA, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		ca, err1 := acm.ReadCloudCA(ctx, rx)
		trusted, err2 := ca.Trusted()
		certificates, err3 := acm.ListRenewable(ctx, rx)
		out = describeTrusted(acmKind, trusted)
		for _, c := range certificates {
			if len(out) > 0 && ca.MustReissue(&c, rx.Now()) {
				out[0].Reissuing++
			}
		}
		return cmp.Or(err1, err2, err3)
	})
	return out, err
}

// limitACM has the CA follow a change of domains at once, so that the operator's next command can export it.
func (s *Server) limitACM(ctx context.Context, tx store.Tx) error {
	domains, err := route53.CertifiedDomains(ctx, tx, s.Site)
	if err == nil {
		_, err = acm.LimitCloudCA(ctx, tx, domains)
	}
	return err
}

// domainNotes answers GET /domains/{domain}/notes with what is left to do after the domain's assignment.
func (s *Server) domainNotes(r *http.Request) ([]Finding, error) {
	name, err1 := route53.ParseDomain(r.PathValue("domain"))
	cas, err2 := s.describeACM(r.Context())
	notes, err3 := s.checkCertificates(r.Context())
	if name = displayName(name); len(cas) > 0 && slices.Contains(cas[0].Domains, name) {
		notes = append(notes, Finding{OK: true, Note: true, What: "earlier copies of ACM's CA are not valid for " + name,
			Fix: "on this domain's clients, replace them with the output of eucad ca export acm"})
	}
	return notes, cmp.Or(err1, err2, err3)
}

// checkCertificates finds what could impersonate somebody else's site.
func (s *Server) checkCertificates(ctx context.Context) ([]Finding, error) {
	notes := []Finding{}
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		ca, err1 := acm.ReadCloudCA(ctx, rx)
		if ca.Body != "" && !ca.AlwaysLimited {
			notes = append(notes, Finding{OK: true, Note: true,
				What: "clients may trust an old copy of ACM's CA, with which its key can impersonate any site",
				Fix:  "run eucad ca replace acm, and follow its steps"})
		}
		accounts, err2 := rx.Tenants(ctx)
		for _, a := range accounts {
			users, err := elb.ForeignCertificates(ctx, rx, s.Site, a.ID)
			if err != nil {
				return err
			}
			for _, arn := range slices.Sorted(maps.Keys(users)) {
				notes = append(notes, Finding{OK: true, Note: true,
					What: fmt.Sprintf("listeners of %s serve %s, which covers a name of another account or of the cloud",
						strings.Join(users[arn], ", "), arn),
					Fix: "have account " + a.Name + " replace that certificate"})
			}
		}
		return cmp.Or(err1, err2)
	})
	return notes, err
}
