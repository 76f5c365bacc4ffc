package sim

import (
	"fmt"

	"eucad/hyper"
)

var _ hyper.TPMHost = (*Driver)(nil)

// startTPM gives a machine that starts or arrives its TPM. A simulated TPM holds only what WriteTPM puts there.
func (m *machine) startTPM(want hyper.Machine) error {
	if !want.TPM {
		return nil
	}
	if want.TPMStart == nil {
		return fmt.Errorf("the TPM state of machine %s has not been fetched", m.ID)
	}
	if m.TPM, m.Incoming = want.TPMStart.State, false; len(m.TPM.Data) == 0 {
		m.TPM.Data = fmt.Appendf(nil, "manufactured for %s in generation %d", m.ID, m.TPM.Generation)
		m.TPM.Serial++
	}
	return nil
}

// receiveTPM is startTPM for a machine whose state comes from another host.
func (m *machine) receiveTPM(want hyper.Machine, from *machine) error {
	err := m.startTPM(want)
	if want.TPM {
		m.TPM.Data, m.Incoming = from.TPM.Data, true
		m.TPM.Serial++
	}
	return err
}

// TPM returns a machine's TPM state; see hyper.TPMHost.
func (d *Driver) TPM(id string) (hyper.TPMState, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.machines[id]; m != nil && !m.Incoming {
		return m.TPM, nil
	}
	return hyper.TPMState{}, nil
}

// TPMChanges signals that a TPM has changed; see hyper.TPMHost.
func (d *Driver) TPMChanges() <-chan struct{} { return d.tpmChanges }

// WriteTPM makes a running guest replace the content of its TPM, and reports whether it did.
func (d *Driver) WriteTPM(id string, data []byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.machines[id]
	if m == nil || m.State != hyper.Running || m.Paused || m.TPM.Generation == 0 {
		return false
	}
	now := *m
	now.TPM.Data = data
	now.TPM.Serial++
	select {
	case d.tpmChanges <- struct{}{}:
	default:
	}
	return d.put(&now, false) == nil
}
