package libvirt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/store/base/crash"
)

// Without a limit of its own, a command would hold one of libvirtd's workers for as long as the guest likes.
const (
	agentTime = 10 * time.Second
	flushTime = 30 * time.Second // for the guest's hooks, and to write its cache
)

var _ hyper.Freezer = (*Driver)(nil)

// Freeze implements hyper.Freezer.
func (d *Driver) Freeze(ctx context.Context, id string) error {
	unlockMachine, err := d.locks.lock(ctx, id) // waits for Send
	if err != nil {
		return err
	}
	unlock, err := d.freezing.lock(ctx, id)
	unlockMachine() // a slow agent must not delay a forced stop
	if err != nil {
		return err
	}
	defer unlock()
	dom, found, err := d.findByID(ctx, id)
	if err != nil {
		return err
	}
	if r := d.record(id); !found || r.state.State != hyper.Running || r.marks&(paused|halted) != 0 {
		return hyper.ErrNotRunning
	}
	if err := d.checkThawed(ctx, dom); isCode(err, golibvirt.ErrAgentUnresponsive) {
		return hyper.ErrNoAgent
	} else if err != nil {
		return err
	}
	// Unlike other marks, this one must be written: it is how the next process learns of the freeze.
	if err := os.WriteFile(filepath.Join(d.machineDir(id), markFiles[frozen]), nil, 0o600); err != nil {
		return fmt.Errorf("record the freeze of %s: %w", id, err)
	}
	d.setMark(id, frozen, true)
	var count int
	err = d.askAgent(ctx, dom, "guest-fsfreeze-freeze", flushTime, &count)
	crash.After("freeze", id)
	if err == nil && count <= 0 {
		return hyper.Refusal("the guest agent found no file system to freeze")
	}
	return err
}

// Thaw implements hyper.Freezer. The agent runs commands in order, so no earlier freeze can follow its answer.
func (d *Driver) Thaw(ctx context.Context, id string) (held bool, err error) {
	unlock, err := d.freezing.lock(ctx, id)
	if err != nil {
		return false, err
	}
	defer unlock()
	if d.record(id).marks&frozen == 0 {
		return false, nil
	}
	var count int
	dom, found, err := d.findByID(ctx, id)
	if found {
		// An agent that answers with an error may be thawed all the same: Windows ends a freeze by itself.
		err = d.askAgent(ctx, dom, "guest-fsfreeze-thaw", agentTime, &count)
		if err == nil || isAnswer(err) && !isCode(err, golibvirt.ErrAgentUnresponsive) {
			err = d.checkThawed(ctx, dom)
		}
	}
	if err != nil {
		return false, fmt.Errorf("thaw the file systems of %s: %w", id, err)
	}
	d.setMark(id, frozen, false)
	return count > 0, nil
}

// Frozen implements hyper.Freezer.
func (d *Driver) Frozen() (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, r := range d.recs {
		if r.marks&frozen != 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

func (d *Driver) checkThawed(ctx context.Context, dom golibvirt.Domain) error {
	var status string
	if err := d.askAgent(ctx, dom, "guest-fsfreeze-status", agentTime, &status); err != nil || status == "thawed" {
		return err
	}
	return hyper.Refusal("the guest agent reports that an earlier freeze has not ended")
}

// askAgent runs a command of the guest agent, and decodes its result.
func (d *Driver) askAgent(
	ctx context.Context, dom golibvirt.Domain, command string, limit time.Duration, result any,
) error {
	var reply golibvirt.OptString
	err := d.agents.call(ctx, limit+callTime, func(l *golibvirt.Libvirt) (err error) {
		reply, err = l.QEMUDomainAgentCommand(dom, `{"execute":"`+command+`"}`, int32(limit/time.Second), 0)
		return err
	})
	if err == nil && (len(reply) == 0 || json.Unmarshal([]byte(reply[0]), &struct{ Return any }{result}) != nil) {
		err = errors.New("malformed reply")
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", hyper.ErrAgentFailed, command, err)
	}
	return nil
}
