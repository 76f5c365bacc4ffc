package deploy

import (
	"context"
	"fmt"

	"eucad/store/base/distro"
)

// startLibvirt enables and starts the host's libvirt, if these settings use it.
func (c Conf) startLibvirt(ctx context.Context) error {
	if !c.RunsGuests() || c.Get(Variable("libvirt")) != "" {
		return nil
	}
	if _, err := local.run(ctx, nil, "start_libvirt", "enable"); err != nil {
		return fmt.Errorf("cannot start libvirt (%w); if it is masked, run systemctl unmask; if it is missing, %s", err,
			distro.Install("libvirt"))
	}
	return nil
}
