package lend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"time"
)

const rebindTime = time.Minute

// A Rebinder is the site's program that moves PCI devices between vfio-pci and the drivers that batch jobs need.
type Rebinder struct {
	Program   string // without white space
	Addresses []string
}

// String returns the form that a Gate stores.
func (r Rebinder) String() string { return r.Program + " " + strings.Join(r.Addresses, " ") + "\n" }

// rebinder reads one from a file. It is zero if there is nothing to rebind.
func (g *Gate) rebinder(name string) (r Rebinder, err error) {
	b, err := os.ReadFile(g.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if words := strings.Fields(string(b)); len(words) > 1 {
		r = Rebinder{words[0], words[1:]}
	}
	return r, err
}

func (g *Gate) takeDevices(ctx context.Context) error {
	r, err := g.rebinder(enabledFile)
	if err != nil || r.Program == "" || g.Job() != "" {
		return err
	}
	if _, err := exec.LookPath(r.Program); err != nil { // it could not return them either, which would fail the reclaim
		return fmt.Errorf("--lend-rebind: %w", err)
	}
	if err := g.write(reboundFile, []byte(r.String())); err != nil { // first, because the program may fail halfway
		return err
	}
	return r.run(ctx, "lend")
}

func (g *Gate) returnDevices(ctx context.Context) error {
	r, err := g.rebinder(reboundFile)
	if err != nil || r.Program == "" {
		return err
	}
	if err := r.run(ctx, "reclaim"); err != nil {
		return fmt.Errorf("jobs cannot use this node's PCI devices: %w; fix that, and run eucad node reclaim --wait", err)
	}
	return removeIfExists(g.path(reboundFile))
}

func (r Rebinder) run(ctx context.Context, action string) error {
	ctx, cancel := context.WithTimeout(ctx, rebindTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, r.Program, append([]string{action}, r.Addresses...)...)
	cmd.WaitDelay = time.Second // it may start a daemon, which inherits its output
	if out, err := cmd.CombinedOutput(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %w: %s", cmd, errors.Join(ctx.Err(), err), bytes.TrimSpace(out))
	}
	return nil
}
