package admin

import (
	"errors"
	"net/http"

	"eucad/store"
	"eucad/store/module/kms"
)

// resetKeyPolicy gives a KMS key the default policy, for an account that has locked itself out.
// It returns the key's ARN.
func (s *Server) resetKeyPolicy(r *http.Request) (arn string, err error) {
	ctx := audited(r, "ResetKeyPolicy")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := findActive(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		k, err := kms.CustomerKey(ctx, tx, a.ID, r.PathValue("id"))
		if err != nil {
			return err
		}
		k.ResetPolicy()
		arn = k.ARN
		return errors.Join(k.Save(ctx, tx), tx.Audit(ctx))
	})
	return arn, err
}
