package libvirt

import (
	"context"
	"io"

	"eucad/hyper/attach"
)

// Attach refuses; see hyper.Driver.
func (d *machines) Attach(context.Context, string, string) (io.ReadWriteCloser, error) {
	return nil, attach.Refusal("its hypervisor has no live console")
}
