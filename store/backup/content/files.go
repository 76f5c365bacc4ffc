package content

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/schema"
)

// checkFiles reports the files that modules' rows name and the object index lacks. Damaged ones count as objects.
func (c *Checker) checkFiles(ctx context.Context, r *Report) error {
	if c.Objects == nil {
		return nil
	}
	for _, f := range schema.Files() {
		needed := func() (names []string, err error) {
			err = c.Read(ctx, func(rx store.Rx) error {
				names, err = f.Needed(ctx, rx)
				return err
			})
			return names, err
		}
		before, err := needed()
		if err != nil {
			return err
		}
		folder := c.Objects.Folder(f.Folder)
		present, err := folder.List(ctx)
		if err != nil {
			return err
		}
		after, err := needed()
		if err != nil {
			return err
		}
		for _, name := range before {
			if _, ok := present[name]; !ok && slices.Contains(after, name) {
				r.Missing = append(r.Missing, Problem{Object, folder.Path(name), "the object index lacks it"})
			}
		}
	}
	return nil
}
