package sim

import (
	"eucad/store/cloud"
)

// PushKey gives an SSH key to an instance's node; see guests.Local.
func (g guests) PushKey(i cloud.Instance, key cloud.ManagedKey) error {
	a, err := g.agent(i)
	if err != nil {
		return err
	}
	return a.PushKey(i.ID, key)
}
