package ec2

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// preloaded holds the rows that Preload has read, until the transaction ends.
type preloaded struct {
	bodies   map[kindID][]byte
	children map[kindID][]string    // sorted ids, by their kind and their parent's id
	tags     map[string][]cloud.Tag // by account and instance
}

// preloadedOf returns nil if Preload has read nothing.
func preloadedOf(rx store.Rx) *preloaded {
	p, _ := rx.Preloaded().(*preloaded)
	return p
}

// Body implements store.Preloaded.
func (p *preloaded) Body(kind store.Kind, id string) []byte { return p.bodies[kindID{kind, id}] }

// Tags implements store.Preloaded.
func (p *preloaded) Tags(account, id string) []cloud.Tag { return p.tags[account+"/"+id] }

type kindID struct {
	kind store.Kind
	id   string
}

// instancesWithParts returns kind, parent, id and body of the instances ?1 and of their parts. A tag has its key and
// value in place of the last two. It runs only on PostgreSQL.
const instancesWithParts = `WITH
	i AS (SELECT id, account_id, body FROM instance WHERE id = ANY (ARRAY(SELECT value FROM json_each(?1)))),
	n AS (SELECT n.* FROM i JOIN interface n ON n.instance_id = i.id AND n.instance_id <> '')
	SELECT 'instance', account_id, id, body FROM i
	UNION ALL SELECT 'interface', instance_id, id, body FROM n
	UNION ALL SELECT 'address', n.id, a.id, a.body FROM n JOIN address a ON a.interface_id = n.id AND a.interface_id <> ''
	UNION ALL SELECT 'volume', i.id, v.id, v.body FROM i JOIN volume v ON v.instance_id = i.id AND v.instance_id <> ''
	UNION ALL SELECT 'volume', i.id, v.id, v.body FROM i JOIN volume_sharer s ON s.instance_id = i.id
		JOIN volume v ON v.id = s.volume_id AND v.instance_id <> i.id
	UNION ALL SELECT 'tag', i.account_id || '/' || i.id, t.key, t.value
		FROM i JOIN tag t ON t.account_id = i.account_id AND t.resource_id = i.id`

// Preload announces that these instances will be read one by one, with their volumes, interfaces, addresses and tags.
// On PostgreSQL one query then takes the place of about six round trips for each. It never changes a result, and does
// nothing on SQLite or in a Tx.
func Preload(ctx context.Context, rx store.Rx, instances []string) error {
	if !rx.CanPreload() {
		return nil
	}
	p := preloadedOf(rx)
	instances = slices.DeleteFunc(slices.Clone(instances), func(id string) bool {
		return p != nil && p.Body(KindInstance, id) != nil
	})
	if len(instances) == 0 {
		return nil
	}
	rows, err := rx.Query(ctx, instancesWithParts, store.List(instances))
	if err != nil {
		return fmt.Errorf("read instances: %w", err)
	}
	defer rows.Close()
	if p == nil {
		p = &preloaded{map[kindID][]byte{}, map[kindID][]string{}, map[string][]cloud.Tag{}}
	}
	rx.SetPreloaded(nil) // after a failure, lists would be incomplete
	for rows.Next() {
		var kind, parent, id string
		var body []byte
		if err := rows.Scan(&kind, &parent, &id, &body); err != nil {
			return fmt.Errorf("read instances: %w", err)
		}
		p.add(store.Kind(kind), parent, id, body)
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("read instances: %w", err)
	}
	rx.SetPreloaded(p)
	return nil
}

func (p *preloaded) add(kind store.Kind, parent, id string, body []byte) {
	if kind == store.KindTag {
		_, instance, _ := strings.Cut(parent, "/")
		all := p.tags[parent]
		at, _ := slices.BinarySearchFunc(all, id, func(t cloud.Tag, key string) int { return strings.Compare(t.Key, key) })
		p.tags[parent] = slices.Insert(all, at, cloud.Tag{ResourceID: instance, Key: id, Value: string(body)})
		return
	}
	p.bodies[kindID{kind, id}] = body
	if kind == KindInstance {
		if key := parent + "/" + id; p.tags[key] == nil {
			p.tags[key] = []cloud.Tag{} // known to have none
		}
		return
	}
	key := kindID{kind, parent}
	at, _ := slices.BinarySearch(p.children[key], id)
	p.children[key] = slices.Insert(p.children[key], at, id)
}

// childIDs returns the ids of the rows of a kind that belong to a parent, and whether the parent was preloaded.
func (p *preloaded) childIDs(kind, parentKind store.Kind, parent string) ([]string, bool) {
	if p == nil || p.Body(parentKind, parent) == nil {
		return nil, false
	}
	return slices.Clone(p.children[kindID{kind, parent}]), true
}

// preloadedChildren returns the rows of childIDs. If one is damaged it reports false, for Query knows what to do then.
func preloadedChildren[T any](t *store.Table[T], rx store.Rx, parentKind store.Kind, parent string) (all []T, ok bool) {
	p := preloadedOf(rx)
	ids, ok := p.childIDs(t.Kind, parentKind, parent)
	for _, id := range ids {
		var v T
		if store.Decode(p.Body(t.Kind, id), &v) != nil {
			return nil, false
		}
		all = append(all, v)
	}
	return all, ok
}
