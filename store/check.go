package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"eucad/store/base/trouble"
)

// A Reference is a column, or what a body holds, that names a row of another table.
type Reference struct {
	Kind  Kind
	Value string // SQL
	To    Kind
	Where string // SQL; "": all that name one
}

// MaxProblems bounds what is told of each kind of problem.
const MaxProblems = 20

// A Problem is something that is wrong in a store, in words for its operator.
type Problem struct {
	Text, Fix string
	Fatal     bool // with this the store cannot be gone on with
}

// A Checker finds one kind of Problem.
type Checker struct {
	Find  func(context.Context, Rx) ([]string, error) // returns the Text of each
	Fix   string
	Fatal bool
}

// The usual values of Problem.Fix.
const (
	FixDamage = "do not delete anything; restore a backup with eucad restore"
	FixBug    = "the cloud keeps running; this is a bug in eucad, so please report it"
)

// Check returns all that is wrong in the store of the file name: damaged pages,
// secrets that the key does not open, rows that cannot be read, and rows that name
// others which are not there. An eucad that has it open goes on meanwhile.
func Check(ctx context.Context, name string, modules ...Module) ([]Problem, error) {
	for _, needed := range []string{name, name + KeySuffix} {
		if _, err := os.Stat(needed); errors.Is(err, fs.ErrNotExist) {
			return []Problem{{needed + " is missing", FixDamage, true}}, nil
		}
	}
	c, err := newConn(name, sealer{}, &trouble.List{Quiet: true})
	if err != nil {
		return nil, storeFault(err)
	}
	defer c.Close()
	c.modules = modules
	if err = keyWithout(ctx, c, name); err == nil {
		c.seal, err = openSealer(ctx, c, name)
	}
	if err != nil {
		return []Problem{{err.Error(), FixDamage, true}}, nil
	}
	return checkAll(ctx, c)
}

// Inspect calls f with a view of the store in the file name, without migrating it. Secrets can be opened in
// it only if modules are given. The error is errors.ErrUnsupported for the store of another version.
func Inspect(ctx context.Context, name string, f func(Rx) error, modules ...Module) error {
	if _, err := os.Stat(name); err != nil {
		return err
	}
	c, err := newConn(name, sealer{}, &trouble.List{Quiet: true})
	if err != nil {
		return storeFault(err)
	}
	defer c.Close()
	if err := c.exec(ctx, `BEGIN`); err != nil {
		return storeFault(err)
	}
	defer c.exec(ctx, `ROLLBACK`)
	rx := Rx{c: c}
	switch other, err := otherVersion(ctx, rx); {
	case err != nil:
		return storeFault(err)
	case other:
		return fmt.Errorf("read a store of another version: %w", errors.ErrUnsupported)
	}
	if c.modules = modules; len(modules) > 0 {
		if _, err = os.Stat(name + KeySuffix); err == nil { // openSealer might create it
			c.seal, err = openSealer(ctx, c, name)
		}
		if err != nil {
			return err
		}
	}
	return f(rx)
}

// checkAll looks at all of a store, at one moment.
func checkAll(ctx context.Context, c *conn) (problems []Problem, err error) {
	if err := c.exec(ctx, `BEGIN`); err != nil {
		return nil, storeFault(err)
	}
	defer c.exec(ctx, `ROLLBACK`)
	rx := Rx{c: c}
	pages, err := rx.texts(ctx, fmt.Sprintf(`PRAGMA integrity_check(%d)`, MaxProblems))
	if err != nil && !Damaged(err) {
		return nil, storeFault(err)
	}
	if err != nil {
		pages = append(pages, err.Error())
	}
	for _, p := range pages {
		if p != "ok" {
			text := "damaged: " + strings.ReplaceAll(strings.TrimSpace(p), "\n", "; ")
			problems = append(problems, Problem{text, FixDamage, true})
		}
	}
	if other, err := otherVersion(ctx, rx); err != nil || other {
		if len(problems) == 0 {
			problems = append(problems, Problem{"the store was written by another version of eucad: its pages are " +
				"intact, but its rows cannot be checked",
				"start this eucad to migrate an older store, then check again", false})
		}
		return problems, storeFault(err)
	}
	for _, n := range tablesOf(rx.c.modules) {
		if err := n.readAll(ctx, rx); err != nil {
			problems = append(problems, Problem{err.Error(), FixDamage, true})
		}
	}
	for _, t := range c.troubles.All() {
		problems = append(problems, Problem{t.What + " cannot be read: " + t.Why, FixDamage, false})
	}
	if len(problems) > 0 { // what else seems wrong may follow from that
		return problems, nil
	}
	checkers := []Checker{{checkSecrets, FixDamage, true}, {checkReferences, FixBug, false}}
	for _, m := range c.modules {
		checkers = append(checkers, m.Checkers...)
	}
	for _, look := range append(checkers, Checker{checkInvariants, FixBug, false}) {
		found, err := look.Find(ctx, rx)
		if err != nil {
			return nil, storeFault(err)
		}
		for _, text := range found {
			problems = append(problems, Problem{text, look.Fix, look.Fatal})
		}
	}
	return problems, nil
}

// checkSecrets opens all that is sealed and kept for long.
func checkSecrets(ctx context.Context, rx Rx) (problems []string, err error) {
	note := func(err error) {
		if err != nil && len(problems) < MaxProblems {
			problems = append(problems, err.Error())
		}
	}
	for _, key := range secretSettings {
		_, err := rx.Setting(ctx, key)
		note(err)
	}
	keys, err := AccessKeys.All(ctx, rx)
	for _, k := range keys {
		_, err := rx.c.seal.open(k.Sealed, k.ID)
		note(err)
	}
	return problems, err
}

func checkReferences(ctx context.Context, rx Rx) (problems []string, err error) {
	all := []Reference{{"account_use", "account_id", KindAccount, ""}}
	for _, m := range rx.c.modules {
		all = append(all, m.References...)
	}
	for _, n := range tablesOf(rx.c.modules) {
		if k := n.noun().Kind; k != KindAccount {
			all = append(all, Reference{k, "account_id", KindAccount, ""})
		}
	}
	for _, r := range all {
		query := fmt.Sprintf(`SELECT DISTINCT %[2]s FROM %[1]s WHERE %[2]s <> '' AND NOT EXISTS
			(SELECT 1 FROM %[3]s o WHERE o.id = %[1]s.%[2]s)`, r.Kind, r.Value, r.To)
		if r.Where != "" {
			query += " AND " + r.Where
		}
		gone, err := rx.texts(ctx, query+fmt.Sprintf(" LIMIT %d", MaxProblems))
		if err != nil {
			return nil, fmt.Errorf("check %s: %w", r.Kind, err)
		}
		for _, id := range gone {
			problems = append(problems, fmt.Sprintf("a row of %s names the %s %s, which does not exist",
				r.Kind, r.To, id))
		}
	}
	return problems, nil
}
