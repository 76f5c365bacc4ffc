package libvirt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
)

// A monitor has a QEMU do something, and reads its answer into out unless that is nil
// (QEMU: docs/interop/qmp-spec).
type monitor func(ctx context.Context, what string, args map[string]any, out any) error

type qmpOrder struct {
	What string         `json:"execute"`
	Args map[string]any `json:"arguments,omitempty"`
}

// A qmpAnswer has one of its fields; with none it is a greeting or an event.
type qmpAnswer struct {
	Return json.RawMessage        `json:"return"`
	Error  *struct{ Desc string } `json:"error"`
}

// errQEMU is in the chain of an error that QEMU answered with.
var errQEMU = errors.New("QEMU says")

func (a qmpAnswer) read(what string, out any) error {
	if a.Error != nil {
		return fmt.Errorf("%s: %w: %s", what, errQEMU, a.Error.Desc)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(a.Return, out)
}

// qmpMost bounds, in bytes, what is read of a QEMU for one order.
const qmpMost = 8 << 20

// monitorAt returns the monitor behind a socket. QEMU talks to one at a time there, so each
// order has a connection of its own.
func monitorAt(socket string) monitor {
	return func(ctx context.Context, what string, args map[string]any, out any) error {
		ctx, cancel := context.WithTimeout(ctx, callTime)
		defer cancel()
		c, err := new(net.Dialer).DialContext(ctx, "unix", socket)
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		defer c.Close()
		defer context.AfterFunc(ctx, func() { c.Close() })()
		var a qmpAnswer
		in := json.NewDecoder(io.LimitReader(c, qmpMost))
		for _, o := range []qmpOrder{{What: "qmp_capabilities"}, {what, args}} {
			err := json.NewEncoder(c).Encode(o)
			for a = (qmpAnswer{}); err == nil && a.Return == nil && a.Error == nil; {
				err = in.Decode(&a)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", what, cmp.Or(ctx.Err(), err))
			}
		}
		return a.read(what, out)
	}
}
