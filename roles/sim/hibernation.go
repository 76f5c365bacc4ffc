package sim

import (
	"context"

	"eucad/hyper"
	"eucad/roles/node/memory"
)

// openMemory opens the volume of a memory image, if the host reaches its server.
func (h *Host) openMemory(ctx context.Context, d hyper.Disk) (memory.Device, error) {
	server, err := moves{h}.way(d)
	if err == nil {
		err = server.Make(ctx, d)
	}
	if err != nil {
		return nil, err
	}
	return h.c.Volumes.OpenDevice(h.Name, d)
}
