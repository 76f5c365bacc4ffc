package s3

import (
	"net/http"

	"eucad/store/object"
)

// chargeOwner has the bucket's owner pay for what the request writes to the object index.
func (c *call) chargeOwner() {
	if c.Method == http.MethodGet || c.Method == http.MethodHead {
		return
	}
	p := object.Payer{Account: c.who.AccountID, Action: c.op.name, Limits: c.s.Limits}
	if c.bucket != nil {
		p.Account = c.bucket.Owner
	}
	c.Request = c.WithContext(object.WithPayer(c.Context(), p))
}
