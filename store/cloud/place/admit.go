package place

import (
	"errors"

	"eucad/store/cloud"
)

// An Account is a tenant as admission sees it.
type Account struct {
	ID, Name string
	CPUs     int // the vCPUs that count against its on-demand quota
	SpotCPUs int // and against its Spot quota

	Devices, SpotDevices int // likewise
}

// An Admitter is a Policy that also decides whether an instance may launch or start.
type Admitter interface {
	// Admit returns "" to accept, or a reason that the tenant will read. After an error the tenant may try again.
	Admit(need Need, account Account) (refusal string, err error)
}

// partial is a Policy whose optional methods may come and go, as those of a Script do when its file changes.
type partial interface{ defines(function string) bool }

// implements returns p as the optional interface T, if p makes that decision at present.
func implements[T any](p Policy, function string) (T, bool) {
	own, ok := p.(T)
	if s, is := p.(partial); ok && is {
		ok = s.defines(function)
	}
	return own, ok
}

// Admits reports whether p decides admission. If not, callers need not read the account.
func Admits(p Policy) bool {
	_, ok := implements[Admitter](p, "admit")
	return ok
}

// Admit returns the decision of p, or nil if p makes none. A refusal is a Fault, and so is a failure of p.
// Reserved capacity is a guarantee, so p is not asked about a launch into it.
func Admit(p Policy, need Need, account Account) (*cloud.Decision, error) {
	own, ok := p.(Admitter)
	if !ok {
		return nil, nil
	}
	if need.guaranteed() {
		return &cloud.Decision{Text: "accepted, because it has reserved capacity"}, nil
	}
	refusal, err := own.Admit(need, account)
	switch {
	case errors.Is(err, ErrUndecided):
		return nil, nil
	case err != nil:
		return nil, &cloud.Fault{Code: cloud.Unavailable, Detail: "the policy failed: " + failure(p, err),
			Msg: "The site's admission policy could not decide about the instance. Try again later."}
	case refusal != "":
		return nil, &cloud.Fault{Code: "OperationNotPermitted", Detail: "the policy " + p.Name() + " refused it",
			Msg: "The site's admission policy refused the instance: " + clip(refusal)}
	}
	return &cloud.Decision{Text: "accepted", Policy: p.Name()}, nil
}

// Admit asks p about the instance that c has placed, and records the decision in c. If the instance is accepted, it
// is added to the account's use, so that the next instance of the same request sees it.
func (c *Choice) Admit(p Policy, account *Account) (err error) {
	need := c.need
	need.Zone = c.Zone()
	if c.Admission, err = Admit(p, need, *account); err != nil {
		return err
	}
	switch {
	case need.Spot:
		account.SpotCPUs += need.CPUs
		account.SpotDevices += need.Devices.Count
	case need.Slots == nil: // a reserved slot is counted already
		account.CPUs += need.CPUs
		account.Devices += need.Devices.Count
	}
	return nil
}

// Account returns the ID of the account whose instance c has placed.
func (c *Choice) Account() string { return c.need.Account }
