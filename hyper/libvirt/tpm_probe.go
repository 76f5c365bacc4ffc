package libvirt

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/store/base/distro"
)

const (
	tpmProbeEvery = time.Minute
	tpmProbeTime  = 3 * time.Second // well within a node's lease
)

// ErrNoSecretDriver means that libvirt cannot hold a TPM's key. With modular daemons, that driver is a separate daemon.
var ErrNoSecretDriver = errors.New("libvirt's secret driver is unavailable")

// A tpmProbe remembers the last result of CheckTPM.
type tpmProbe struct {
	sync.Mutex
	at     time.Time
	failed bool
}

// CheckTPM returns why this host cannot give guests a TPM.
func (d *Driver) CheckTPM(ctx context.Context) error {
	for _, tool := range []string{"swtpm", "swtpm_setup", "swtpm_ioctl"} {
		if _, err := exec.LookPath(tool); err != nil {
			return errors.New(tool + " is missing: " + distro.Install("tpm"))
		}
	}
	err := d.client.call(ctx, tpmProbeTime, func(l *golibvirt.Libvirt) error {
		_, err := l.ConnectNumOfSecrets()
		return err
	})
	if isAnswer(err) {
		return fmt.Errorf("%w: %w", ErrNoSecretDriver, err)
	}
	return err
}

// offersTPM reports whether guests can have a TPM. If libvirt is only slow, the last result stands.
func (d *Driver) offersTPM(ctx context.Context) bool {
	p := &d.tpmProbe
	p.Lock()
	defer p.Unlock()
	if time.Since(p.at) >= tpmProbeEvery {
		if err := d.CheckTPM(ctx); !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			p.at, p.failed = time.Now(), err != nil
		}
	}
	return !p.failed
}
