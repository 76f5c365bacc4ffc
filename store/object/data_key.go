package object

import (
	"context"
	"encoding/json"

	"eucad/store/sql/sqldb"
)

// An Encryption is how an object is encrypted. The API stores it as the member "e" of the object's Meta.
type Encryption struct {
	Key      []byte         `json:"k"`           // the object's data key, wrapped
	Customer bool           `json:"c,omitempty"` // by the customer's key, and not by the cloud's
	KMS      *KMSEncryption `json:"m,omitempty"` // or by a KMS key
}

// A KMSEncryption says how KMS wrapped an object's data key.
type KMSEncryption struct {
	ARN       string            `json:"a"`
	Context   map[string]string `json:"x"`
	BucketKey bool              `json:"b,omitempty"`
}

// Unseal returns a data key that the cloud's master key wraps.
func (e *Encryption) Unseal(s Sealer) (DataKey, error) { return s.Unseal(e.Key, keyLabel) }

// EncryptionOf returns the Encryption in a Meta, or nil.
func EncryptionOf(meta string) *Encryption {
	var m struct {
		Encryption *Encryption `json:"e"`
	}
	if meta != "" && json.Unmarshal([]byte(meta), &m) != nil {
		return &Encryption{} // no client can read the object, and no key unwraps this
	}
	return m.Encryption
}

// An Encrypted is an encrypted version or upload.
type Encrypted struct {
	Name   string // BUCKET/KEY
	ID     string // of the version or upload
	Upload bool
	*Encryption
}

// EachEncrypted calls fn with all encrypted versions and uploads, a page at a time and outside any transaction.
func (s *Store) EachEncrypted(ctx context.Context, fn func([]Encrypted) error) error {
	return eachEncrypted(func(f func(sqldb.Conn) error) error { return s.view(ctx, f) }, fn)
}

// EachEncrypted is Store.EachEncrypted.
func (x *Index) EachEncrypted(_ context.Context, fn func([]Encrypted) error) error {
	if has, err := hasTable(x.c, "version"); !has {
		return err
	}
	return eachEncrypted(func(f func(sqldb.Conn) error) error { return f(x.c) }, fn)
}

func eachEncrypted(view func(func(sqldb.Conn) error) error, fn func([]Encrypted) error) error {
	for _, table := range []struct{ name, id, own string }{{"version", "age", "own"}, {"upload", "id", "0"}} {
		query := `SELECT bucket, name, ` + table.id + `, ` + table.own + `, meta,
			(SELECT b.name FROM bucket b WHERE b.id = t.bucket) FROM ` + table.name + ` t
			WHERE (bucket, name, ` + table.id + `) > (?, ?, ?) AND meta LIKE '%"e":{%'
			ORDER BY t.bucket, t.name, t.` + table.id + ` LIMIT ?`
		var bucketID, age, own int64
		var bucket, key, upload, meta string
		for rows := checkPage; rows == checkPage; {
			var page []Encrypted
			var id, after any = &age, age
			if table.name == "upload" {
				id, after = &upload, upload
			}
			rows = 0
			err := view(func(c sqldb.Conn) error {
				return eachRow(c, []any{&bucketID, &key, id, &own, &meta, &bucket}, func() {
					e := Encrypted{bucket + "/" + key, upload, upload != "", EncryptionOf(meta)}
					if own != 0 {
						e.ID = idOf(age)
					}
					if rows++; e.Encryption != nil {
						page = append(page, e)
					}
				}, query, bucketID, key, after, checkPage)
			})
			if err == nil {
				err = fn(page)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
