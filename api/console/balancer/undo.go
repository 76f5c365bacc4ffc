package balancer

import (
	"net/url"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// An undo has the calls that revert the finished steps of a form, so that it can be submitted again after a failure.
type undo []reversal

type reversal struct {
	what, action string
	params       url.Values
}

func (u *undo) add(what, action string, params url.Values) {
	*u = append(*u, reversal{what, action, params})
}

// after reverts the steps if err is not nil. It returns err, with a list of what it could not revert.
func (u undo) after(r *page.Request, err error) error {
	if err == nil {
		return nil
	}
	var left []ui.Value
	for _, step := range slices.Backward(u) {
		if _, err := r.Query(step.action, step.params); err != nil {
			left = append(left, ui.Text(step.what+": "+ui.Failed(err).Text))
		}
	}
	if left == nil {
		return err
	}
	n := ui.Failed(err)
	n.Text, n.Items = n.Text+" These earlier steps could not be undone:", left
	return page.AboveForm(n)
}
