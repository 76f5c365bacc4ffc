package access

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/kms"
)

func TestCostlyParameterPatternIsRefused(t *testing.T) {
	inSite(t, func(s *authzSite) {
		for pattern, code := range map[string]string{
			strings.Repeat("[a-z]{0,1000}", 20): "InvalidAllowedPatternException",
			"(a?b?c?d?e?f?){1000,}":             "InvalidAllowedPatternException",
			`^[a-z]{1,1000}\w*$`:                "",
			"[0-9]+":                            "ParameterPatternMismatchException",
		} {
			r := s.Root.JSON("ssm:PutParameter", fmt.Sprintf(`{"Name": "p", "Type": "String", "Overwrite": true,
				"AllowedPattern": %q, "Value": %q}`, pattern, strings.Repeat("a", 4000)))
			if r.Code() != code {
				s.t.Errorf("%.40s: %q, want %q", pattern, r.Code(), code)
			}
		}
	})
}

// Allocations stand for the rows that a call reads.
func TestCostDoesNotGrowWithGrants(t *testing.T) {
	s := servicetest.New(t)
	cost := func(grants int) float64 {
		arn := createKey(s.Root)
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			k, _, err := kms.FindKey(ctx, tx, path.Base(arn))
			for n := 0; n < grants && err == nil; n++ {
				g := kms.Grant{Grantee: kms.Principal{ID: s.Other.Account}, Operations: []string{"Decrypt"}}
				if n%2 == 0 {
					g.Operations, g.Constraint.Pairs = []string{"Encrypt"}, kms.Context{"app": "shop", "tenant": fmt.Sprint(n)}
				}
				_, err = k.AddGrant(ctx, tx, g)
			}
			return err
		}))
		return testing.AllocsPerRun(5, func() {
			const encrypt = `{"KeyId": %q, "Plaintext": "eA==", "EncryptionContext": {"app": "shop", "Tenant": %q}}`
			s.Other.JSON("kms:Encrypt", fmt.Sprintf(encrypt, arn, "2")).OK()
			s.Other.JSON("kms:Encrypt", fmt.Sprintf(encrypt, arn, "3")).Fails("AccessDeniedException")
			s.Root.JSON("kms:CreateGrant", fmt.Sprintf(`{"KeyId": %q, "Name": "again", "Operations": ["Decrypt"],
				"GranteePrincipal": %q}`, arn, s.Other.Account)).OK()
		})
	}
	if few, many := cost(10), cost(1000); many > 2*few {
		t.Errorf("the calls allocate %.0f times with 1,000 grants, and %.0f times with 10", many, few)
	}
}
