package object

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Lists are, page by page, what a plain search through all names finds.
func TestList(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	var names []string
	for range 400 {
		var name strings.Builder
		for range 1 + rand.IntN(5) {
			name.WriteString([]string{"a", "b", "/", "é", "\U0010ffff", " ", "\x01"}[rand.IntN(7)])
		}
		names = append(names, name.String())
	}
	slices.Sort(names)
	names = slices.Compact(names)
	r.must(r.s.SetBucket(ctx, r.b, func(b *Bucket) error { b.Versions = Enabled; return nil }))
	var there, all []string
	for i, name := range names {
		for range 1 + i%3*20 { // some have more versions than are passed one by one
			r.put(name, []byte("x"))
			all = append(all, name)
		}
		if i%5 == 0 {
			_, err := r.s.Delete(ctx, r.b, Target{Name: name})
			r.must(err)
			all = append(all, name)
		} else {
			there = append(there, name)
		}
	}
	for _, prefix := range []string{"", "a", "a/", "/", "é", "none"} {
		for _, delimiter := range []string{"", "/", "a/"} {
			for _, most := range []int{1, 7, 1000} {
				for _, q := range []Query{{All: false}, {All: true}} {
					q.Prefix, q.Delimiter, q.Most = prefix, delimiter, most
					from := there
					if q.All {
						from = all
					}
					if want, got := plain(from, q), r.pages(q); !slices.Equal(got, want) {
						t.Fatalf("%+v: %q\nwant %q", q, got, want)
					}
				}
			}
		}
	}
}

// A list ends early that finds nothing but deleted objects, and goes on from there.
func TestListDeleted(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.put("z", nil)
	name := `'m/' || (100000 + n)`
	if r.db != nil {
		name = `convert_to(` + name + `, 'UTF8')`
	}
	r.must(r.s.write(t.Context(), func(t *tx) error {
		return t.Exec(`WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < ?) INSERT INTO version
			(bucket, name, age, own, marker, at, size, etag, meta, blob)
			SELECT ?, `+name+`, -1, 0, 1, 0, 0, '', '', 0 FROM c`, 2*hiddenMost+10, r.b.id)
	}))
	for _, delimiter := range []string{"", "/"} {
		q := Query{Most: 10, Delimiter: delimiter}
		for _, want := range []int{0, 0, 1} {
			l, err := r.s.List(t.Context(), r.b, q)
			if err != nil || len(l.Versions) != want || len(l.Prefixes) != 0 || l.More != (want == 0) {
				t.Fatalf("%+v: %+v, %v", q, l, err)
			}
			q.After = l.Last
		}
	}
}

func plain(names []string, q Query) (out []string) {
	for _, name := range names {
		rest, ok := strings.CutPrefix(name, q.Prefix)
		if !ok {
			continue
		}
		if i := strings.Index(rest, q.Delimiter); q.Delimiter != "" && i >= 0 {
			name = "group " + name[:len(q.Prefix)+i+len(q.Delimiter)]
			if len(out) > 0 && out[len(out)-1] == name {
				continue
			}
		}
		out = append(out, name)
	}
	return out
}

// pages lists all there is, page by page.
func (r *rig) pages(q Query) (out []string) {
	r.t.Helper()
	for range 20_000 {
		l, err := r.s.List(r.t.Context(), r.b, q)
		r.must(err)
		var page []string
		for _, v := range l.Versions {
			page = append(page, v.Name)
		}
		for _, p := range l.Prefixes {
			page = append(page, "group "+p)
		}
		slices.SortStableFunc(page, func(a, b string) int {
			return strings.Compare(strings.TrimPrefix(a, "group "), strings.TrimPrefix(b, "group "))
		})
		out = append(out, page...)
		if !l.More {
			return out
		}
		q.After, q.AfterID = l.Last, l.LastID
		if !q.All {
			q.AfterID = ""
		}
	}
	r.t.Fatal(fmt.Sprint("there is no end: ", q))
	return nil
}
