package libvirt

// A Gate lets another process keep guests off the host, and kill them.
type Gate interface {
	// BeginStart admits the creation of a domain. The driver then says whether libvirt has answered.
	BeginStart(id string) (end func(answered bool), err error)

	// TakeKilled reports once that a guest did not end by itself.
	TakeKilled(id string) bool
}

// admit calls create, which creates a domain, unless the Gate refuses.
func (d *machines) admit(id string, create func() error) error {
	if d.gate == nil {
		return create()
	}
	end, err := d.gate.BeginStart(id)
	if err != nil {
		return err
	}
	err = create()
	end(err == nil || isAnswer(err))
	return err
}
