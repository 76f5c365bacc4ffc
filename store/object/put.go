package object

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
)

// A Version is one of an object's. A bucket without versions has one of each.
type Version struct {
	Name     string
	ID       string // "null" for the one that has none of its own
	Latest   bool
	Marker   bool // the object was deleted then
	Modified time.Time
	Size     int64
	ETag     string
	Meta     string // whatever the API keeps with it
	Lock     Lock

	age, blob int64
}

// Null is the id of the version that has none of its own.
const Null = "null"

// A New object is to be stored.
type New struct {
	Name string
	Body io.Reader
	Size int64   // of Body; -1: who knows
	Key  DataKey // encrypts Body
	Lock Lock

	// Seal is called when all of Body was read, and says how it is known.
	Seal func() (etag, meta string, err error)

	If    func(now *Version) error // refuses to replace what is there; nil is none
	Allow Allow                    // refuses what the owner may not have
}

// Put stores an object. When it returns, that is durable.
func (s *Store) Put(ctx context.Context, b *Bucket, n New) (v Version, err error) {
	c, err := s.receive(ctx, b.Owner, n)
	if err != nil {
		return v, err
	}
	v = Version{Name: n.Name, Size: c.size, Lock: n.Lock}
	if v.ETag, v.Meta, err = n.Seal(); err == nil {
		err = s.write(ctx, func(t *tx) (err error) {
			if v.blob, err = t.add(&c); err == nil {
				err = t.put(b, &v, n.If, n.Allow)
			}
			return err
		})
	}
	if err != nil {
		s.leave(&c, err)
	}
	return v, err
}

// Copy stores an object that has what another version has. The bytes are there once.
func (s *Store) Copy(ctx context.Context, from Version, b *Bucket, n New) (v Version, err error) {
	v = Version{Name: n.Name, Size: from.Size, Lock: n.Lock, blob: from.blob}
	if v.ETag, v.Meta, err = n.Seal(); err != nil {
		return v, err
	}
	err = s.write(ctx, func(t *tx) error {
		if err := t.room(); err != nil {
			return err
		}
		if from.blob != 0 {
			ids, err := numbers(t.Conn, `UPDATE blob SET refs = refs + 1 WHERE id = ? AND refs > 0 RETURNING id`,
				from.blob)
			if err == nil && len(ids) == 0 {
				err = noKey(from.Name) // it went since
			}
			if err != nil {
				return err
			}
		}
		return t.put(b, &v, n.If, n.Allow)
	})
	return v, err
}

// put adds a version, as the bucket's versioning has it, whose blob is counted.
func (t *tx) put(b *Bucket, v *Version, check func(*Version) error, allow Allow) error {
	keeps, err := t.versions(b)
	if err != nil {
		return err
	}
	now, err := find(t.Conn, b, v.Name, "")
	if err != nil {
		return err
	}
	if check != nil {
		if err := check(alive(now)); err != nil {
			return err
		}
	}
	v.Modified, v.Latest, v.age = t.now.UTC().Truncate(time.Millisecond), true, -t.now.UnixMicro()
	if now != nil {
		v.age = min(v.age, now.age-1) // the clock may have been set
	}
	if v.ID = Null; keeps == Enabled {
		v.ID = idOf(v.age)
	} else if err := t.removeNull(b, v.Name, now); err != nil {
		return err
	}
	if err := t.insert(b, v, allow); err != nil {
		return err
	}
	t.bill.noteVersion(v, now)
	return t.notify(v, false)
}

// insert adds the row of a version, and counts its bytes.
func (t *tx) insert(b *Bucket, v *Version, allow Allow) error {
	err := t.Exec(`INSERT INTO version (bucket, `+versionColumns+`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		b.id, v.Name, v.age, v.ID != Null, v.Marker, v.Modified.UnixMilli(), v.Size, v.ETag, v.Meta, v.blob,
		v.Lock.Mode, v.Lock.untilMillis(), v.Lock.Hold)
	if err != nil || v.Size == 0 {
		return err
	}
	return t.use(b.Owner, Use{Bytes: v.Size}, allow)
}

// alive returns v unless it says that the object was deleted.
func alive(v *Version) *Version {
	if v != nil && v.Marker {
		return nil
	}
	return v
}

// versions returns what a bucket keeps, which may have changed since it was found.
func (t *tx) versions(b *Bucket) (keeps Versioning, err error) {
	rows, err := t.Query(`SELECT versions FROM bucket WHERE id = ?`, b.id)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	if !rows.Next() {
		return "", cmp.Or(rows.Err(), noBucket(b.Name))
	}
	var text string
	err = rows.Scan(&text)
	return Versioning(text), err
}

// removeNull removes the version without an id of its own, if there is one. now is
// the latest one.
func (t *tx) removeNull(b *Bucket, name string, now *Version) error {
	old := now
	if now != nil && now.ID != Null {
		var err error
		if old, err = find(t.Conn, b, name, Null); err != nil {
			return err
		}
	}
	if old == nil {
		return nil
	}
	return t.remove(b, old, false)
}

// remove removes a version for good. Every deletion and overwrite passes here, so this is where
// locks are enforced.
func (t *tx) remove(b *Bucket, v *Version, bypass bool) error {
	if v.Lock.protects(t.now, bypass) {
		return ErrLocked
	}
	if err := t.Exec(`DELETE FROM version WHERE bucket = ? AND name = ? AND age = ?`, b.id, v.Name, v.age); err != nil {
		return err
	}
	if err := t.drop(v.blob); err != nil {
		return err
	}
	t.bill.noteRemoved(v, t.now)
	t.then = append(t.then, func() { t.s.troubles.Clear(nameOf(b, v)) })
	if v.Size == 0 {
		return nil
	}
	return t.use(b.Owner, Use{Bytes: -v.Size}, nil)
}

// SetMeta changes what the API keeps with a version, which stays what it is.
func (s *Store) SetMeta(ctx context.Context, b *Bucket, name, id string, change func(*Version) error) error {
	return s.write(ctx, func(t *tx) error {
		v, err := find(t.Conn, b, name, id)
		if err == nil {
			err = there(v, name, id)
		}
		if err != nil {
			return err
		}
		before := v.Meta
		if err := change(v); err != nil || v.Meta == before {
			return err
		}
		if len(v.Meta) < len(before) {
			t.removes()
		}
		if err := t.notify(v, false); err != nil {
			return err
		}
		return t.Exec(`UPDATE version SET meta = ? WHERE bucket = ? AND name = ? AND age = ?`, v.Meta, b.id, name, v.age)
	})
}

// A Target is an object to delete, or ("" is none) a version of it. If refuses that.
type Target struct {
	Name, ID string
	If       func(now *Version) error
	Bypass   bool // of a retention in governance mode

	// Modified, if set, spares a version or delete marker of another time. Null is the ID of many in turn.
	Modified time.Time
}

// Delete deletes objects, of which a bucket with versions gets a marker, and versions
// for good. What is not there is no error. It returns what became of each: the
// marker that was added, or the version that was removed.
func (s *Store) Delete(ctx context.Context, b *Bucket, all ...Target) (out []Version, err error) {
	err = s.write(ctx, func(t *tx) error {
		out = out[:0]
		keeps, err := t.versions(b)
		if err != nil {
			return err
		}
		for _, target := range all {
			v, err := t.delete(b, keeps, target)
			if err != nil {
				return err
			}
			out = append(out, v)
		}
		return nil
	})
	return out, err
}

// A Deletion is what became of a Target.
type Deletion struct {
	Version
	Refused error // ErrLocked, or the error of the target's If
}

// DeleteEach is Delete, except that a target that is refused does not stop the others.
func (s *Store) DeleteEach(ctx context.Context, b *Bucket, all []Target) ([]Deletion, error) {
	out := make([]Deletion, len(all))
	return out, s.write(ctx, func(t *tx) error {
		keeps, err := t.versions(b)
		if err != nil {
			return err
		}
		for i, target := range all {
			d := &out[i]
			if check := target.If; check != nil {
				target.If = func(now *Version) error { d.Refused = check(now); return d.Refused }
			}
			// Both refusals come before the first change.
			if d.Version, err = t.delete(b, keeps, target); errors.Is(err, ErrLocked) {
				d.Refused = err
			} else if err != nil && d.Refused == nil {
				return err
			}
		}
		return nil
	})
}

func (t *tx) delete(b *Bucket, keeps Versioning, target Target) (v Version, err error) {
	t.removes()
	now, err := find(t.Conn, b, target.Name, target.ID)
	if err != nil {
		return v, err
	}
	if target.If != nil {
		if err := target.If(alive(now)); err != nil {
			return v, err
		}
	}
	if target.ID == "" && keeps != Unversioned {
		if alive(now) == nil {
			if err := t.room(); err != nil {
				return v, err
			}
		}
		v = Version{Name: target.Name, Marker: true}
		return v, t.put(b, &v, nil, nil)
	}
	if now == nil || !target.Modified.IsZero() && !now.Modified.Equal(target.Modified) {
		return Version{Name: target.Name}, nil
	}
	if err := t.remove(b, now, target.Bypass); err != nil {
		return *now, err
	}
	return *now, t.notify(now, true)
}

const versionColumns = `name, age, own, marker, at, size, etag, meta, blob, retention, retain_until, legal_hold`

func scanVersion(r sqldb.Rows) (*Version, error) {
	var v Version
	var own bool
	var at, until int64
	err := r.Scan(&v.Name, &v.age, &own, &v.Marker, &at, &v.Size, &v.ETag, &v.Meta, &v.blob,
		&v.Lock.Mode, &until, &v.Lock.Hold)
	if err != nil {
		return nil, err
	}
	if v.Lock.Mode != "" {
		v.Lock.Until = time.UnixMilli(until).UTC()
	}
	v.Modified, v.ID = time.UnixMilli(at).UTC(), Null
	if own {
		v.ID = idOf(v.age)
	}
	return &v, nil
}

// find returns a version of an object, the latest for "", or nil.
func find(c sqldb.Conn, b *Bucket, name, id string) (*Version, error) {
	query, args := `SELECT `+versionColumns+` FROM version WHERE bucket = ? AND name = ?`, []any{b.id, name}
	switch id {
	case "":
	case Null:
		query += ` AND own = 0`
	default:
		n, err := strconv.ParseUint(id, 36, 63)
		if err != nil {
			return nil, nil
		}
		query += ` AND own = 1 AND age = ?`
		args = append(args, -int64(n))
	}
	rows, err := c.Query(query+` ORDER BY age LIMIT 1`, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	if !rows.Next() {
		return nil, rows.Err()
	}
	v, err := scanVersion(rows)
	if err == nil {
		v.Latest = id == ""
	}
	return v, err
}

func idOf(age int64) string { return strconv.FormatInt(-age, 36) }

// IsVersionID reports whether id has the form of a version's ID.
func IsVersionID(id string) bool {
	n, err := strconv.ParseUint(id, 36, 63)
	return err == nil && idOf(-int64(n)) == id
}

// Generation differs after each write of an object, even in a bucket without versions. It is 0 for nil.
func (v *Version) Generation() int64 {
	if v == nil {
		return 0
	}
	return -v.age
}

// there returns the fault of a version that is nil, or a marker.
func there(v *Version, name, id string) error {
	switch {
	case v == nil && id != "":
		return cloud.Faultf("NoSuchVersion", "The specified version does not exist.")
	case v == nil || v.Marker && id == "":
		return noKey(name)
	case v.Marker:
		return cloud.Faultf("MethodNotAllowed", "The specified method is not allowed against this resource: "+
			"the version is a delete marker.")
	}
	return nil
}

func noKey(name string) error {
	return cloud.Faultf(noSuchKey, "The specified key does not exist: %s", cloud.Clip(name))
}
