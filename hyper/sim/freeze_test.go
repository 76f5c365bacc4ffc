package sim

import (
	"errors"
	"io"
	"testing"

	"eucad/hyper"
	"eucad/hyper/hypertest"
)

func TestFrozenGuestIsNotSent(t *testing.T) {
	d, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	id, uuid := hypertest.NewID()
	m := hyper.Machine{ID: id, UUID: uuid, Power: hyper.On, Boot: 1, CPUs: 1, MemoryMiB: 64}
	if err := errors.Join(d.Apply(t.Context(), m), d.Freeze(t.Context(), id)); err != nil {
		t.Fatal(err)
	}
	d.SetAgent(AgentHangs)
	if err := d.Send(t.Context(), id, io.Discard); !errors.Is(err, hyper.ErrAgentFailed) {
		t.Errorf("Send of a guest that cannot be thawed = %v", err)
	}
	d.SetAgent(AgentWorks)
	if err := d.Send(t.Context(), id, io.Discard); err != nil || d.Frozen() != nil {
		t.Errorf("Send = %v, and %v is frozen", err, d.Frozen())
	}
	if err := d.Freeze(t.Context(), id); !errors.Is(err, hyper.ErrNotRunning) {
		t.Errorf("Freeze of a guest that was sent = %v", err)
	}
}
