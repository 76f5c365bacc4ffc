package page

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"eucad/api/console/ui"
)

// A submission is the state of a running Submitter.
type submission struct {
	invalid error // the first malformed field
	undo    []undo
}

type undo struct {
	what ui.Value
	do   func() error
}

// OnFailure has do run if the Submitter fails later, so that a form of several steps leaves nothing behind. what is the
// resource that do deletes. The form names it if do fails too.
func (r *Request) OnFailure(what ui.Value, do func() error) {
	r.submission.undo = append(r.submission.undo, undo{what, do})
}

// run calls submit, and undoes its steps if it fails.
func (r *Request) run(submit Submitter) (Outcome, error) {
	s := new(submission)
	r.submission = s
	outcome, err := submit(r)
	r.submission = nil
	if err = cmp.Or(s.invalid, err); err == nil {
		return outcome, nil
	}
	original := r.Request
	r.Request = r.WithContext(context.WithoutCancel(r.Context())) // the failure may be that the browser has left
	defer func() { r.Request = original }()
	var left []ui.Value
	for _, u := range slices.Backward(s.undo) {
		if u.do() != nil {
			left = append(left, u.what)
		}
	}
	return Outcome{}, withKept(err, "This was created before the error, and could not be deleted:", left)
}

// A keptError is that of a submission that has changed something all the same.
type keptError struct {
	error
	kept ui.Notice
}

func (e keptError) Unwrap() error { return e.error }

func withKept(err error, title string, items []ui.Value) error {
	if items == nil {
		return err
	}
	return keptError{err, ui.Notice{Tone: ui.Warning, Title: title, Items: items}}
}

// keptBy returns the notice of what a failed submission has changed, or nil.
func keptBy(err error) *ui.Notice {
	if e, ok := errors.AsType[keptError](err); ok {
		return &e.kept
	}
	return nil
}
