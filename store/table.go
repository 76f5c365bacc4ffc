package store

import "context"

// A Reader is a transaction, be it an Rx or a Tx: what only reads takes either.
type Reader interface{ reader() Rx }

func (rx Rx) reader() Rx { return rx }

// A Table keeps nouns of type T: columns id and account_id, further columns
// that queries need, and the noun itself as JSON in body. All SQL texts are
// made once, so that each is prepared once a connection.
//
// The compiler repeats each method for each T, so they only adapt types: the work belongs in table.
type Table[T any] struct {
	Noun
	core table
}

// A Column is what a query needs of a noun.
type Column[T any] struct {
	Name  string
	Value func(*T) any
}

// A Writing says what is being done to a row.
type Writing int

// The kinds of writes. Put is Replacing, also when the row is new.
const (
	Adding Writing = iota
	Replacing
	Deleting
)

// NewTable returns the table of a noun. key tells the id and the owner of a
// row; the owner of what belongs to the cloud is "".
func NewTable[T any](n Noun, key func(*T) (id, account string), columns ...Column[T]) *Table[T] {
	t := &Table[T]{Noun: n}
	t.core.key = func(v any) (string, string) { return key(v.(*T)) }
	for _, c := range columns {
		t.core.columns = append(t.core.columns, tableColumn{c.Name, func(v any) any { return c.Value(v.(*T)) }})
	}
	t.core.init(&t.Noun, (*[]T)(nil))
	return t
}

// Where is a SELECT of bodies with a condition, ordered by id.
func (t *Table[T]) Where(cond string) string {
	return t.core.where(cond)
}

// Find returns the row id, whoever owns it, and whether it is there.
func (t *Table[T]) Find(ctx context.Context, r Reader, id string) (v T, ok bool, err error) {
	ok, err = t.core.find(ctx, r, id, &v)
	return
}

// Among returns those of the rows ids that are there, by id, whoever owns them.
func (t *Table[T]) Among(ctx context.Context, r Reader, ids []string) (map[string]*T, error) {
	out := make(map[string]*T, len(ids))
	return out, t.core.each(ctx, r, t.core.among, List(ids), func(id string, v any) { out[id] = v.(*T) })
}

// Get returns the row id if account may see it, or else a NotFound Fault.
func (t *Table[T]) Get(ctx context.Context, r Reader, account, id string) (v T, err error) {
	err = t.core.get(ctx, r, account, id, &v)
	return
}

// Owner returns the account that v belongs to; "" is the cloud itself.
func (t *Table[T]) Owner(v *T) string {
	_, owner := t.core.key(v)
	return owner
}

// List returns the rows ids, each of which account must see, or all rows of
// account when no id is given. They are ordered by id. The Fault of rows that
// are not there names them all.
func (t *Table[T]) List(ctx context.Context, r Reader, account string, ids ...string) (all []T, err error) {
	err = t.core.list(ctx, r, account, ids, &all)
	return
}

// All returns every row that can be read, whoever owns it, ordered by id.
func (t *Table[T]) All(ctx context.Context, r Reader) (all []T, err error) {
	err = t.core.every(ctx, r, &all)
	return
}

// None reports whether there is no row at all, be it one that cannot be read.
func (t *Table[T]) None(ctx context.Context, r Reader) (bool, error) {
	return t.core.none(ctx, r)
}

// Query returns the rows whose bodies a SELECT yields. An Rx leaves out those
// that cannot be read: one must not stop what is done for all others. A Tx does
// not, for it may decide by what there is.
func (t *Table[T]) Query(ctx context.Context, r Reader, query string, args ...any) (all []T, err error) {
	err = t.core.query(ctx, r, &all, query, args...)
	return
}

// First returns the first row that a SELECT yields, and whether there is one.
func (t *Table[T]) First(ctx context.Context, r Reader, query string, args ...any) (v T, ok bool, err error) {
	ok, err = t.core.first(ctx, r, &v, query, args)
	return
}

// Put adds or replaces v.
func (t *Table[T]) Put(ctx context.Context, tx Tx, v T) error {
	return t.core.write(ctx, tx, Replacing, t.core.upsert, &v)
}

// Add adds v, which must be new.
func (t *Table[T]) Add(ctx context.Context, tx Tx, v T) error {
	return t.core.write(ctx, tx, Adding, t.core.insert, &v)
}

// Delete forgets v, if it is there, with its tags and those of its parts.
func (t *Table[T]) Delete(ctx context.Context, tx Tx, v T) error {
	return t.core.delete(ctx, tx, &v)
}

func (t *Table[T]) untyped() *table { return &t.core }
