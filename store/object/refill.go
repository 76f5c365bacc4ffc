package object

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// Access is what decides who may use a bucket.
type Access struct {
	*Bucket
	Account map[string]string // the settings of its owner
}

// A Refill is a bucket to which Merge would add objects.
type Refill struct {
	Then, Now Access // in the backup, and after Merge
	Versions  int64
}

// addedVersions selects what mergeRows takes from the backup's bucket ?1 into the bucket ?2 of the live index.
const addedVersions = ` FROM main.version AS b WHERE bucket = ?1 AND NOT EXISTS (SELECT 1 FROM live.version AS m
	WHERE m.bucket = ?2 AND m.name = b.name AND (m.age = b.age OR NOT m.own AND NOT b.own AND m.age < b.age))`

// ScreenRefills calls allow for each bucket that x.Merge(backup) would refill. The objects that it does not allow
// are removed from backup.
func (x *Index) ScreenRefills(backup *Index, allow func(Refill) bool) (err error) {
	if err := upgradeSchema(x.c); err != nil {
		return err
	}
	then, thenAccounts, err1 := backup.settings()
	now, nowAccounts, err2 := x.settings()
	if err := errors.Join(err1, err2, backup.c.Exec(`ATTACH ? AS live`, x.name)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, backup.c.Exec(`DETACH live`)) }()
	for name, b := range then {
		r := Refill{Then: Access{b, thenAccounts[b.Owner]}, Now: Access{b, map[string]string{}}}
		maps.Copy(r.Now.Account, r.Then.Account)
		maps.Copy(r.Now.Account, nowAccounts[b.Owner])
		var liveID int64
		if live := now[name]; live != nil {
			r.Now.Bucket, liveID = live, live.id
		}
		err := backup.c.Row(`SELECT COUNT(*)`+addedVersions+` AND NOT marker`, b.id, liveID).Scan(&r.Versions)
		if err == nil && r.Versions > 0 && r.Now.Owner == b.Owner && !allow(r) {
			err = backup.c.Exec(`DELETE`+addedVersions, b.id, liveID)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// settings returns the buckets by name, and the settings of each account.
func (x *Index) settings() (buckets map[string]*Bucket, accounts map[string]map[string]string, err error) {
	buckets, accounts = map[string]*Bucket{}, map[string]map[string]string{}
	rows, err := x.c.Query(`SELECT ` + bucketColumns + ` FROM bucket`)
	if err != nil {
		return nil, nil, err
	}
	defer rows.Close()
	for rows.Next() {
		b, err := scanBucket(rows)
		if err != nil {
			return nil, nil, err
		}
		buckets[b.Name] = b
	}
	var account, name, value string
	return buckets, accounts, errors.Join(rows.Err(), eachRow(x.c, []any{&account, &name, &value}, func() {
		if accounts[account] == nil {
			accounts[account] = map[string]string{}
		}
		accounts[account][name] = value
	}, `SELECT account, name, value FROM account_setting`))
}

// AbsentFrom returns the ids of the files that the index names, and that its external backend lacks.
func (x *Index) AbsentFrom(ctx context.Context, external Blobs) (map[int64]bool, error) {
	m, err := markOf(x.c)
	if err != nil {
		return nil, err
	}
	if found, err := readMark(ctx, external, len(m.text)); err != nil || found != m.text {
		return nil, cmp.Or(err, errors.New("it does not hold this cloud's objects"))
	}
	sizes, absent := map[int64]int64{}, map[int64]bool{}
	if err := listBlobs(ctx, external, func(id, size int64) { sizes[id] = size }); err != nil {
		return nil, err
	}
	return absent, x.Files(func(f File) error {
		if sizes[f.ID] < f.Size {
			absent[f.ID] = true
		}
		return nil
	})
}

// ReviseSettings changes buckets in x, which Merge has made of live and backup. revise gets each of the backup's that x
// has, and whether live lacks it. It returns the new settings, or nil to leave them. In that case the objects that
// have returned lose their ACLs, which may have been revoked before their deletion.
func (x *Index) ReviseSettings(live, backup *Index, revise func(saved *Bucket, deleted bool) map[string]string) error {
	then, _, err1 := backup.settings()
	now, _, err2 := live.settings()
	if err := errors.Join(err1, err2, x.c.Exec(`ATTACH ? AS live`, live.name)); err != nil {
		return err
	}
	defer x.c.Exec(`DETACH live`)
	for _, name := range slices.Sorted(maps.Keys(then)) {
		if now[name] != nil && now[name].Owner != then[name].Owner {
			continue
		}
		var err error
		if settings := revise(then[name], now[name] == nil); settings != nil {
			text, _ := json.Marshal(settings) // strings cannot fail
			err = x.c.Exec(`UPDATE main.bucket SET settings = ? WHERE name = ?`, string(text), name)
		} else if b := now[name]; b != nil {
			err = x.c.Exec(removeAddedACLs, b.id, b.id)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removeAddedACLs relies on api/s3 keeping an object's ACL in the member "p" of its metadata.
const removeAddedACLs = `UPDATE main.version SET meta = json_remove(meta, '$.p')
	WHERE bucket = ?1 AND instr(meta, '"p":') > 0 AND json_valid(meta)
	AND (name, age) IN (SELECT name, age` + addedVersions + `)`
