package s3

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/object"
)

// A rule says when objects of a bucket end by themselves.
type rule struct {
	ID, Status, Prefix string
	Filter             struct {
		Prefix string
		Tag    *tag
		And    struct {
			Prefix string
			Tag    []tag
			sizes
		}
		sizes
	}
	Expiration struct {
		Days                      int
		Date                      time.Time
		ExpiredObjectDeleteMarker bool
	}
	NoncurrentVersionExpiration    struct{ NoncurrentDays, NewerNoncurrentVersions int }
	AbortIncompleteMultipartUpload struct{ DaysAfterInitiation int }

	Transition, NoncurrentVersionTransition []struct{ StorageClass string }
}

type sizes struct{ ObjectSizeGreaterThan, ObjectSizeLessThan int64 }

type rules struct{ Rule []rule }

const maxDays = 1<<31 - 1

func checkLifecycle(_ *call, text []byte) error {
	var in rules
	if err := parse(text, &in); err != nil {
		return err
	}
	if len(in.Rule) == 0 || len(in.Rule) > 1000 {
		return cloud.Faultf("MalformedXML", "A life cycle has 1 to 1000 rules, not %d.", len(in.Rule))
	}
	for _, r := range in.Rule {
		if r.Status != "Enabled" && r.Status != "Disabled" {
			return cloud.Faultf("MalformedXML", "The Status of a rule is Enabled or Disabled.")
		}
		if len(r.Transition)+len(r.NoncurrentVersionTransition) > 0 {
			return cloud.Faultf("NotImplemented", "This cloud has one storage class, so nothing moves to another one.")
		}
		e, n, a := r.Expiration, r.NoncurrentVersionExpiration, r.AbortIncompleteMultipartUpload
		if max(e.Days, n.NoncurrentDays, a.DaysAfterInitiation) > maxDays {
			return cloud.Faultf("InvalidArgument", "A rule waits for %d days at most.", maxDays)
		}
		if e.Days < 0 || n.NoncurrentDays < 0 || n.NewerNoncurrentVersions < 0 || a.DaysAfterInitiation < 0 ||
			e.Days == 0 && e.Date.IsZero() && !e.ExpiredObjectDeleteMarker && n.NoncurrentDays == 0 &&
				a.DaysAfterInitiation == 0 {
			return cloud.Faultf("InvalidArgument", "A rule has an action, after a positive number of days.")
		}
	}
	return nil
}

// prefix returns what the names of a rule's objects begin with.
func (r *rule) prefix() string { return r.Prefix + r.Filter.Prefix + r.Filter.And.Prefix }

// has reports whether a rule is about an object.
func (r *rule) has(v *object.Version) bool {
	if !strings.HasPrefix(v.Name, r.prefix()) {
		return false
	}
	for _, s := range []sizes{r.Filter.sizes, r.Filter.And.sizes} {
		if s.ObjectSizeGreaterThan > 0 && v.Size <= s.ObjectSizeGreaterThan ||
			s.ObjectSizeLessThan > 0 && v.Size >= s.ObjectSizeLessThan {
			return false
		}
	}
	want := r.Filter.And.Tag
	if r.Filter.Tag != nil {
		want = append(want, *r.Filter.Tag)
	}
	if len(want) == 0 {
		return true
	}
	m, err := metaOf(v)
	return err == nil && !slices.ContainsFunc(want, func(t tag) bool { return !slices.Contains(m.Tags, t) })
}

// over reports whether so many days have passed, the last of them until midnight, UTC.
func over(since time.Time, days int, now time.Time) bool {
	end := since.AddDate(0, 0, days)
	if midnight := end.Truncate(24 * time.Hour); !midnight.Equal(end) {
		end = midnight.AddDate(0, 0, 1)
	}
	return days > 0 && !now.Before(end)
}

// Expire deletes what the life cycles of all buckets say has had its time.
func (s *Server) Expire(ctx context.Context, now time.Time) error {
	var errs []error
	for _, b := range s.Store.Buckets("") {
		var all rules
		if text := b.Settings["lifecycle"]; text == "" || parse([]byte(text), &all) != nil {
			continue
		}
		n, err := s.expire(ctx, b, slices.DeleteFunc(all.Rule, func(r rule) bool { return r.Status != "Enabled" }), now)
		if errs = append(errs, err); n > 0 {
			slog.Info("objects have expired", "bucket", b.Name, "count", n)
		}
	}
	return errors.Join(errs...)
}

// expire looks at each object of a bucket once, however many rules are about it.
func (s *Server) expire(ctx context.Context, b *object.Bucket, all []rule, now time.Time) (count int, err error) {
	for i := range all {
		if err := s.expireUploads(ctx, b, &all[i], now); err != nil {
			return 0, err
		}
	}
	slices.SortFunc(all, func(a, b rule) int { return strings.Compare(a.prefix(), b.prefix()) })
	for len(all) > 0 {
		below := 1
		for below < len(all) && strings.HasPrefix(all[below].prefix(), all[0].prefix()) {
			below++
		}
		n, err := s.expireBelow(ctx, b, all[:below], now)
		if count, all = count+n, all[below:]; err != nil {
			return count, err
		}
	}
	return count, nil
}

// expireBelow is expire for rules whose objects are all below the prefix of the first.
func (s *Server) expireBelow(ctx context.Context, b *object.Bucket, all []rule, now time.Time) (count int, err error) {
	q := object.Query{Prefix: all[0].prefix(), Most: maxKeys, All: true}
	var w expiry
	for {
		l, err := s.Store.List(ctx, b, q)
		if err != nil {
			return count, err
		}
		var gone []object.Target
		for i := range l.Versions {
			v := &l.Versions[i]
			last := i == len(l.Versions)-1 && !l.More || i < len(l.Versions)-1 && l.Versions[i+1].Name != v.Name
			if t, ok := w.next(all, v, last, now); ok {
				gone = append(gone, t)
			}
		}
		if len(gone) > 0 {
			if _, err := s.Store.Delete(ctx, b, gone...); err == nil {
				count += len(gone)
			} else if !errors.Is(err, errChanged) {
				return count, err
			}
		}
		if !l.More {
			return count, nil
		}
		q.After, q.AfterID = l.Last, l.LastID
	}
}

// An expiry goes through versions, the newest of each object first.
type expiry struct {
	before object.Version // the version before
	newer  int            // how many that are no longer current came before, of the same object
}

// next says what has to go with a version, if anything has. last says that the object
// has no older one.
func (w *expiry) next(all []rule, v *object.Version, last bool, now time.Time) (t object.Target, gone bool) {
	before := w.before
	w.before = *v
	if !v.Latest && before.Name == v.Name {
		w.newer++
		return object.Target{Name: v.Name, ID: v.ID}, slices.ContainsFunc(all, func(r rule) bool {
			n := r.NoncurrentVersionExpiration
			return w.newer > n.NewerNoncurrentVersions && over(before.Modified, n.NoncurrentDays, now) && r.has(v)
		})
	}
	w.newer = 0
	if v.Marker { // of which nothing is left
		return object.Target{Name: v.Name, ID: v.ID}, last && slices.ContainsFunc(all, func(r rule) bool {
			return r.Expiration.ExpiredObjectDeleteMarker && strings.HasPrefix(v.Name, r.prefix())
		})
	}
	due := slices.ContainsFunc(all, func(r rule) bool {
		e := r.Expiration
		return (over(v.Modified, e.Days, now) || !e.Date.IsZero() && !now.Before(e.Date)) && r.has(v)
	})
	unchanged := func(now *object.Version) error {
		if now == nil || now.ETag != v.ETag || !now.Modified.Equal(v.Modified) {
			return errChanged
		}
		return nil
	}
	return object.Target{Name: v.Name, If: unchanged}, due
}

// errChanged says that somebody replaced what was about to expire: the next pass sees it.
var errChanged = errors.New("an object was replaced when it was about to expire")

func (s *Server) expireUploads(ctx context.Context, b *object.Bucket, r *rule, now time.Time) error {
	days := r.AbortIncompleteMultipartUpload.DaysAfterInitiation
	if days == 0 {
		return nil
	}
	for name, id := "", ""; ; {
		all, err := s.Store.Uploads(ctx, b, r.prefix(), name, id, maxKeys)
		if err != nil || len(all) == 0 {
			return err
		}
		for _, u := range all {
			if !over(u.Begun, days, now) {
				continue
			}
			if err := s.Store.Abort(ctx, b, u.Name, u.ID); err != nil && cloud.FaultCode(err) == "" {
				return err
			}
		}
		name, id = all[len(all)-1].Name, all[len(all)-1].ID
	}
}

// Empty deletes the buckets of an account, with all that is in them, and reports
// whether none is left.
func (s *Server) Empty(ctx context.Context, account string) error {
	for _, b := range s.Store.Buckets(account) {
		for {
			l, err := s.Store.List(ctx, b, object.Query{Most: maxKeys, All: true})
			if err != nil {
				return err
			}
			if len(l.Versions) == 0 {
				break
			}
			var gone []object.Target
			for _, v := range l.Versions {
				gone = append(gone, object.Target{Name: v.Name, ID: v.ID})
			}
			if _, err := s.Store.Delete(ctx, b, gone...); err != nil {
				return err
			}
		}
		if err := s.Store.DeleteBucket(ctx, b); err != nil {
			return err
		}
	}
	return nil
}
