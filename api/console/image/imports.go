package image

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

const (
	maxRunning = 4  // each needs temporary space for a whole disk
	maxListed  = 20 // including those that have ended
)

// Imports runs the operators' pulls and uploads, which outlast the requests that start them. They are kept only in
// memory: an import writes to the store in its last step, so one that a restart interrupts leaves nothing to resume.
type Imports struct {
	Admin   *admin.Client
	Catalog func(context.Context) ([]Stock, error)

	revision atomic.Uint64
	running  sync.WaitGroup

	mu      sync.Mutex
	jobs    []*job // oldest first
	stopped bool
}

// A Stock is an image of the catalog.
type Stock struct {
	Name string
	Pull func(ctx context.Context, mirror string, to Reporter) (admin.Progress, error)
}

// A Reporter receives the progress of an import.
type Reporter struct {
	Show func(admin.Progress)
	Note func(format string, args ...any)
}

// A job is one pull or upload.
type job struct {
	id, name string
	cancel   context.CancelCauseFunc

	// Guarded by Imports.mu:
	progress admin.Progress
	note     string
	err      error
}

func (j *job) ended() bool { return j.err != nil || j.progress.Image != nil }

var (
	errCancelled = errors.New("an operator cancelled the import")
	errStopped   = errors.New("the front end is stopping")
)

// Run waits for ctx to end, and then cancels all imports and waits for them.
func (im *Imports) Run(ctx context.Context) error {
	<-ctx.Done()
	im.update(func() {
		im.stopped = true
		for _, j := range im.jobs {
			j.cancel(errStopped)
		}
	})
	im.running.Wait()
	return nil
}

// Revision returns a number that grows whenever an import makes progress.
func (im *Imports) Revision() uint64 { return im.revision.Load() }

func (im *Imports) update(change func()) {
	im.mu.Lock()
	defer im.mu.Unlock()
	change()
	im.revision.Add(1)
}

// start runs work in the background, as the request's operator.
func (im *Imports) start(
	r *page.Request, name string, work func(context.Context, Reporter) (admin.Progress, error),
) error {
	im.mu.Lock()
	defer im.mu.Unlock()
	if err := im.admit(name); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.AdminContext()))
	j := &job{id: rand.Text(), name: name, cancel: cancel}
	im.jobs = append(im.jobs, j)
	im.running.Go(func() {
		defer cancel(nil)
		result, err := work(ctx, Reporter{
			Show: func(p admin.Progress) { im.update(func() { j.progress = p }) },
			Note: func(format string, args ...any) { im.update(func() { j.note = fmt.Sprintf(format, args...) }) }})
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
		im.update(func() { j.progress, j.err = result, err })
	})
	return nil
}

// admit makes a place in the list for a job, which replaces an earlier attempt.
func (im *Imports) admit(name string) error {
	same := func(j *job) bool { return j.name == name }
	switch running := slices.DeleteFunc(slices.Clone(im.jobs), (*job).ended); {
	case im.stopped:
		return cloud.Faultf("IncorrectState", "The front end is stopping. Try again shortly.")
	case slices.ContainsFunc(running, same):
		return cloud.Faultf("IncorrectState", "%s is already being imported.", name)
	case len(running) >= maxRunning:
		return cloud.Faultf("IncorrectState", "%d imports are running. Wait for one, or cancel it.", maxRunning)
	}
	if im.jobs = slices.DeleteFunc(im.jobs, same); len(im.jobs) == maxListed {
		oldest := slices.IndexFunc(im.jobs, (*job).ended)
		im.jobs = slices.Delete(im.jobs, oldest, oldest+1)
	}
	return nil
}

// section lists the imports for an operator. It is nil if there are none.
func (im *Imports) section() ui.Component {
	im.mu.Lock()
	defer im.mu.Unlock()
	if len(im.jobs) == 0 {
		return nil
	}
	t := ui.Table{Label: "Imports", Columns: []string{"Name", "State", "Progress", ""}}
	for _, j := range slices.Backward(im.jobs) {
		button := ui.Action{Label: "Cancel", URL: page.URL("/images/cancel", "id", j.id)}
		if j.ended() {
			button = ui.Action{Label: "Dismiss", URL: page.URL("/images/dismiss", "id", j.id)}
		}
		state, detail := j.describe()
		t.Add("", ui.Text(j.name), ui.State(state), detail, ui.Buttons(button.Immediate()))
	}
	return ui.Box("Imports", t)
}

func (j *job) describe() (state string, detail ui.Value) {
	p := j.progress
	switch {
	case errors.Is(j.err, errCancelled):
		return "cancelled", ui.Value{}
	case j.err != nil:
		return "failed", ui.Text(j.err.Error())
	case p.Image != nil:
		return "completed", ui.Value{Text: cmp.Or(j.note, "created "+p.Image.ID), Note: p.Notice}
	case p.Step == "":
		return "pending", ui.Text(cmp.Or(j.note, "starting"))
	}
	text := p.Step + ": " + ui.Bytes(p.Done).Text
	if p.Total > 0 {
		text += " of " + ui.Bytes(p.Total).Text
	}
	return "pending", ui.Progress(float64(p.Done), float64(p.Total), text)
}

func (im *Imports) cancel(r *page.Request) (page.Outcome, error) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, j := range im.jobs {
		if j.id == r.Value("id") && !j.ended() {
			j.cancel(errCancelled)
			return page.Done(parent.URL, "Cancelling the import of %s.", j.name), nil
		}
	}
	return page.Outcome{}, cloud.Faultf("IncorrectState", "The import has already ended.")
}

func (im *Imports) dismiss(r *page.Request) (page.Outcome, error) {
	im.update(func() {
		im.jobs = slices.DeleteFunc(im.jobs, func(j *job) bool { return j.id == r.Value("id") && j.ended() })
	})
	return page.Outcome{URL: parent.URL}, nil
}
