package store

import (
	"context"
	"slices"
	"strings"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// Tags returns the tags of account's resources, by resource id and key in
// order. With ids, only of those; prefix ("i-") narrows to one kind.
func (rx Rx) Tags(ctx context.Context, account, prefix string, ids ...string) ([]cloud.Tag, error) {
	if len(ids) == 0 {
		return rx.TagsAmong(ctx, account, prefix, prefix+"\x7f")
	}
	var out []cloud.Tag
	for _, id := range ids {
		if tags := rx.c.preloaded.tags; tags != nil && tags[account+"/"+id] != nil {
			out = append(out, tags[account+"/"+id]...)
			continue
		}
		if err := rx.tags(
			ctx, &out, `SELECT resource_id, key, value FROM tag WHERE account_id = ? AND resource_id = ? ORDER BY key`,
			account, id,
		); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// TagsAmong returns the tags of account's resources from one id to another, in order.
func (rx Rx) TagsAmong(ctx context.Context, account, first, last string) ([]cloud.Tag, error) {
	var out []cloud.Tag
	err := rx.tags(ctx, &out, `SELECT resource_id, key, value FROM tag
		WHERE account_id = ? AND resource_id >= ? AND resource_id <= ? ORDER BY resource_id, key`, account, first, last)
	return out, err
}

// TagsAfter returns at most so many tags of account that come after t, in order.
func (rx Rx) TagsAfter(ctx context.Context, account string, t cloud.Tag, most int) ([]cloud.Tag, error) {
	var out []cloud.Tag
	err := rx.tags(ctx, &out, `SELECT resource_id, key, value FROM tag
		WHERE account_id = ? AND (resource_id, key) > (?, ?) ORDER BY resource_id, key LIMIT ?`,
		account, t.ResourceID, t.Key, most)
	return out, err
}

// TagsByResource returns what Tags does, by resource id.
func (rx Rx) TagsByResource(
	ctx context.Context, account, prefix string, ids ...string,
) (map[string][]cloud.Tag, error) {
	tags, err := rx.Tags(ctx, account, prefix, ids...)
	m := map[string][]cloud.Tag{}
	for _, t := range tags {
		m[t.ResourceID] = append(m[t.ResourceID], t)
	}
	return m, err
}

func (rx Rx) tags(ctx context.Context, out *[]cloud.Tag, query string, args ...any) error {
	rows, err := rx.c.query(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var t cloud.Tag
		if err := rows.Scan(&t.ResourceID, &t.Key, &t.Value); err != nil {
			return err
		}
		*out = append(*out, t)
	}
	return rows.Err()
}

// PutTag adds t to a resource of account, or replaces its value.
func (tx Tx) PutTag(ctx context.Context, account string, t cloud.Tag) error {
	if err := tx.c.exec(ctx, `INSERT INTO tag (account_id, resource_id, key, value) VALUES (?, ?, ?, ?)
		ON CONFLICT (account_id, resource_id, key) DO UPDATE SET value = excluded.value`,
		account, t.ResourceID, t.Key, t.Value); err != nil {
		return err
	}
	tx.touch(account, KindTag, t.ResourceID)
	if err := tx.followAWSNames(ctx, account, t.ResourceID, t.Key); err != nil {
		return err
	}
	return tx.meterOwnTag(ctx, usage.Tagged, account, t)
}

// meterOwnTag meters a tag unless it is on another account's snapshot, whose owner pays for it.
func (tx Tx) meterOwnTag(ctx context.Context, op usage.Op, account string, t cloud.Tag) error {
	if strings.HasPrefix(t.ResourceID, "snap-") {
		others, err := tx.texts(ctx, `SELECT id FROM snapshot WHERE id = ? AND account_id <> ?`, t.ResourceID, account)
		if err != nil || len(others) > 0 {
			return err
		}
	}
	tx.meterTag(op, account, t)
	return nil
}

// DeleteTag removes the tag key of a resource, if it is there.
func (tx Tx) DeleteTag(ctx context.Context, account, resource, key string) error {
	if err := tx.c.exec(ctx, `DELETE FROM tag WHERE account_id = ? AND resource_id = ? AND key = ?`, account,
		resource, key); err != nil {
		return err
	}
	tx.touch(account, KindTag, resource)
	if err := tx.followAWSNames(ctx, account, resource, key); err != nil {
		return err
	}
	return tx.meterOwnTag(ctx, usage.Untagged, account, cloud.Tag{ResourceID: resource, Key: key})
}

// deletePartTags removes all tags of parts that go, whose ids have this prefix.
// There may be thousands of them, of which most often none has a tag.
func (tx Tx) deletePartTags(ctx context.Context, account, prefix string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	tagged, err := tx.texts(ctx, `SELECT DISTINCT resource_id FROM tag
		WHERE account_id = ? AND resource_id >= ? AND resource_id < ? ORDER BY resource_id`,
		account, prefix+"-", prefix+"-\x7f")
	if err != nil {
		return err
	}
	for _, id := range tagged {
		if !slices.Contains(ids, id) {
			continue
		}
		if err := tx.deleteTags(ctx, account, id); err != nil {
			return err
		}
		tx.touch(account, KindTag, id)
	}
	return nil
}

// deleteTags removes all tags of a resource that goes.
func (tx Tx) deleteTags(ctx context.Context, account, resource string) error {
	if kind := cloud.ResourceType(resource); kind == "image" || kind == "snapshot" { // others may have tagged it
		return tx.c.exec(ctx, `DELETE FROM tag WHERE account_id IN (SELECT id FROM account UNION SELECT ?)
			AND resource_id = ?`, account, resource)
	}
	return tx.c.exec(ctx, `DELETE FROM tag WHERE account_id = ? AND resource_id = ?`, account, resource)
}

// deleteForeignTags removes the tags that others have put on an account's images and snapshots.
func (tx Tx) deleteForeignTags(ctx context.Context, owner string) error {
	return tx.c.exec(ctx, `DELETE FROM tag WHERE resource_id IN
		(SELECT id FROM image WHERE account_id = ?1 UNION ALL SELECT id FROM snapshot WHERE account_id = ?1)`, owner)
}
