package iam

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/store/cloud"
)

const (
	defaultItems = 100
	maxItems     = 1000

	// A marker encodes this prefix and the key of the next item, so it stays valid when items are deleted.
	markerPrefix = "from:"
)

// A page is a part of a list, with the response's Marker and IsTruncated.
type page[T any] struct {
	items     []T
	marker    *string
	truncated *bool
}

// paginate sorts items by their unique keys, and returns the page that Marker and MaxItems select.
func paginate[T any](items []T, key func(*T) string, marker *string, limit *int64) (page[T], error) {
	from, size, err := parsePage(marker, limit)
	if err != nil {
		return page[T]{}, err
	}
	items = append([]T{}, items...) // not nil, which a response would leave out although clients require it
	items = slices.DeleteFunc(items, func(item T) bool { return key(&item) < from })
	slices.SortFunc(items, func(a, b T) int { return strings.Compare(key(&a), key(&b)) })
	if len(items) <= size {
		return page[T]{items: items, truncated: new(false)}, nil
	}
	next := base64.RawURLEncoding.EncodeToString([]byte(markerPrefix + key(&items[size])))
	return page[T]{items[:size], &next, new(true)}, nil
}

// parsePage returns the first key and the size of the page that Marker and MaxItems select.
func parsePage(marker *string, limit *int64) (from string, size int, err error) {
	if marker != nil {
		text, err := base64.RawURLEncoding.DecodeString(*marker)
		var ok bool
		if from, ok = strings.CutPrefix(string(text), markerPrefix); !ok || err != nil {
			return "", 0, cloud.Faultf("ValidationError", "Invalid Marker.")
		}
	}
	return from, int(cmp.Or(query.Val(limit), defaultItems)), checkRange("maxItems", limit, 1, maxItems)
}
