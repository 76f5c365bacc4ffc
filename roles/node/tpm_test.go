package node

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	"eucad/roles/plan"
)

func TestVolumeRequestsWaitForTheTPM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guest := hyper.Machine{ID: "i-0123456789abcdef0", UUID: "ec201234-5678-49ab-8cde-f00123456789", Power: hyper.On,
			CPUs: 1, MemoryMiB: 1, TPM: true, TPMStart: &hyper.TPMStart{}}
		guest.TPMStart.State.Generation = 1
		d, err := hypersim.New(hypersim.Options{})
		if err == nil {
			err = d.Apply(t.Context(), guest)
		}
		if err != nil {
			t.Fatal(err)
		}
		stored, calls, down := "", 0, false
		a := New(Options{TPMs: d, SyncTPM: func(ctx context.Context, u plan.TPMUpdate) (plan.TPMReply, error) {
			if calls++; down {
				<-ctx.Done()
			} else {
				stored = string(u.State.Data)
			}
			return plan.TPMReply{}, ctx.Err()
		}})
		a.track(guest.ID).want.Machine = guest
		qemu, socket := net.Pipe()
		volume := a.afterTPM(t.Context(), guest.ID, socket)
		request := func(change, wantStored string, wantCalls int) {
			t.Helper()
			if change != "" {
				d.WriteTPM(guest.ID, []byte(change))
			}
			go qemu.Write([]byte{1})
			if _, err := volume.Read(make([]byte, 1)); err != nil || stored != wantStored || calls != wantCalls {
				t.Fatalf("%q is stored after %d calls (%v), want %q after %d", stored, calls, err, wantStored, wantCalls)
			}
		}
		request("first", "first", 1)
		request("", "first", 1)
		down = true
		request("second", "first", 2)
		request("third", "first", 2) // an outage delays the guest only once
		down = false
		if err := a.saveTPM(t.Context(), guest.ID, false); err != nil || stored != "third" {
			t.Fatalf("after the outage %q is stored (%v)", stored, err)
		}
		request("fourth", "fourth", 4)
	})
}
