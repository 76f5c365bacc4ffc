package access

import (
	"context"
	"fmt"
	"path"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/kms"
)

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
