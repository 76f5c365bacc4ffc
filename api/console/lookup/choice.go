package lookup

import (
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// MaxChoices is the most resources that a field lists. The user can type any other.
const MaxChoices = 200

// ChoicesPage returns the MaxResults with which an EC2 call returns as many resources as Limit needs.
func ChoicesPage() *int64 { return new(int64(MaxChoices + 1)) }

// Limit returns f with a copy of its first options, and of those that are chosen. It leaves one more than MaxChoices,
// so that the options alone show whether they are complete.
func Limit(f ui.Field) ui.Field {
	all, resources := f.Options, f.Options
	if len(all) > 0 && all[0].Value == "" { // such as "None"
		resources = all[1:]
	}
	left := max(len(resources)-MaxChoices-1, 0)
	f.Options, f.Values = slices.Clone(all[:len(all)-left]), slices.Clone(f.Values)
	for _, o := range all[len(f.Options):] {
		if f.Has(o.Value) {
			f.Options = append(f.Options, o)
		}
	}
	f.More = f.More || len(resources) > MaxChoices && f.Type != ""
	return f
}

// Choices read the options of a field.
type Choices func(*page.Request) ([]ui.Option, error)

// CachedChoices returns read through page.Cached, with as many options as Limit needs.
func CachedChoices(name string, w cache.Watch, read Choices) Choices {
	return func(r *page.Request) ([]ui.Option, error) {
		options, err := page.Cached(r, "choice of "+name, w, func() ([]ui.Option, error) {
			all, err := read(r)
			return slices.Clone(all[:min(len(all), MaxChoices+1)]), err
		})
		return slices.Clone(options), err
	}
}

// CachedField is page.Cached and Limit for a field whose choices are in one of the store's tables.
func CachedField(r *page.Request, name, table string, read func() (ui.Field, error)) (ui.Field, error) {
	f, _, err := cachedField(r, name, table, func() (ui.Field, struct{}, error) {
		f, err := read()
		return f, struct{}{}, err
	})
	return f, err
}

// cachedField is CachedField that also keeps what else read knows of the choices.
func cachedField[T any](r *page.Request, name, table string, read func() (ui.Field, T, error)) (ui.Field, T, error) {
	type result struct {
		field ui.Field
		about T
	}
	res, err := page.Cached(r, "field for "+name, cache.Tables(table), func() (result, error) {
		f, about, err := read()
		return result{Limit(f), about}, err
	})
	return Limit(res.field), res.about, err
}
