package kms

import (
	"context"
	"slices"

	"eucad/api/query"
	"eucad/store/cloud"
)

const defaultLimit, maxLimit = 100, 1000

type (
	pageInput struct {
		Limit  *int
		Marker *string
	}
	keyPageInput struct {
		keyInput
		pageInput
	}
	pageOutput struct {
		NextMarker *string `json:",omitempty"`
		Truncated  bool
	}
)

// page returns the items that a request asks for. fetch returns items in the order of their keys, and
// may return more than limit.
func page[T any](
	ctx context.Context, in *pageInput, key func(T) string, fetch func(after string, limit int) ([]T, error),
) ([]T, pageOutput, error) {
	limit := valueOr(in.Limit, defaultLimit)
	if err := checkRange("limit", limit, 1, maxLimit); err != nil {
		return nil, pageOutput{}, err
	}
	after, err := query.PageStart(ctx, in.Marker)
	if err != nil {
		return nil, pageOutput{}, cloud.Faultf("InvalidMarkerException", "The marker is not one that this call returned.")
	}
	items, err := fetch(after, limit+1)
	if len(items) <= limit {
		return items, pageOutput{}, err
	}
	return items[:limit], pageOutput{query.PageToken(ctx, key(items[limit-1])), true}, err
}

// pageOf is page for items that are in memory.
func pageOf[T any](
	ctx context.Context, in *pageInput, sorted []T, key func(T) string,
) ([]T, pageOutput, error) {
	return page(ctx, in, key, func(after string, _ int) ([]T, error) {
		return slices.DeleteFunc(sorted, func(item T) bool { return key(item) <= after }), nil
	})
}

func itself(s string) string { return s }
