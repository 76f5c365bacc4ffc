package lambda

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"eucad/store"
)

// A Layer is one version of a layer.
type Layer struct {
	ARN, AccountID, Name string
	Number               int64
	Created              time.Time
	Code                 Code

	Description             string
	License                 string `json:",omitempty"`
	Runtimes, Architectures []string
}

// Layers is the table of layers' versions, by ARN. Write it with Publish and Delete.
var Layers = store.WithTerms(store.NewTable(
	store.Noun{Kind: "lambda_layer", NotForHosts: notForHosts, NotLimited: byRecords},
	func(l *Layer) (id, account string) { return l.ARN, l.AccountID },
	store.Column[Layer]{Name: "sort_key", Value: func(l *Layer) any { return l.sortKey() }},
), func(l *Layer) (key string, terms []string) {
	return l.sortKey(), slices.Concat(l.Runtimes, l.Architectures)
})

func (l *Layer) sortKey() string { return fmt.Sprintf("%s:%010d", l.Name, math.MaxInt32-l.Number) }

// SelectLayers selects the versions of a layer that are compatible with a runtime and an architecture. "" stands for
// any. The newest of each layer comes first.
func SelectLayers(account, name, runtime, architecture string) *store.Selection[Layer] {
	s := store.Select(Layers, account, "sort_key")
	if name != "" {
		s.KeyPrefix(name + ":")
	}
	if runtime != "" {
		s.HasTerm(runtime)
		s.Keep(func(l *Layer) bool { return slices.Contains(l.Runtimes, runtime) })
	}
	if architecture != "" {
		s.HasTerm(architecture)
		s.Keep(func(l *Layer) bool { return slices.Contains(l.Architectures, architecture) })
	}
	return s
}

// EndKey returns a key of SelectLayers that follows all versions of l's layer.
func (l *Layer) EndKey() string { return l.Name + ";" }

// LayerARN returns the ARN without the version.
func (l *Layer) LayerARN() string { return unqualified(l.ARN) }

// Publish adds l as the next version of a layer.
func (l *Layer) Publish(ctx context.Context, tx store.Tx, layerARN string) (err error) {
	if l.Number, err = nextNumber(ctx, tx, l.AccountID, layerARN); err != nil {
		return err
	}
	l.ARN, l.Created = fmt.Sprint(layerARN, ":", l.Number), tx.Now()
	return cmp.Or(replaceCode(ctx, tx, nil, []Code{l.Code}), Layers.Add(ctx, tx, *l))
}

// Delete deletes l with its policy. Functions that use it keep its code.
func (l *Layer) Delete(ctx context.Context, tx store.Tx) error {
	return cmp.Or(replaceCode(ctx, tx, []Code{l.Code}, nil), deleteSettings(ctx, tx, l.AccountID, l.ARN),
		Layers.Delete(ctx, tx, *l))
}
