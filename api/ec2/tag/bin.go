package tag

import (
	"context"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// tagsOfNamed returns the tags of resources, also of those in the Recycle Bin. The bin's own tags are not stored, so
// that no copy of a resource gets them. AWS has only the first of them.
func tagsOfNamed(ctx context.Context, rx store.Rx, ids []string) ([]cloud.Tag, error) {
	all, err := action.Tags(ctx, rx, "", ids...)
	for _, id := range ids {
		e, err := action.BinEntry(ctx, rx, id)
		if err != nil {
			return nil, err
		} else if e == nil {
			continue
		}
		all = append(all, cloud.Tag{ResourceID: id, Key: "aws:recycle-bin:resource-in-bin", Value: "true"})
		r := e.Recycled
		for key, value := range map[string]string{"instance-id": r.InstanceID, "instance-name": r.InstanceName,
			"group-name": r.Group, "stack-name": r.Stack} {
			if value != "" {
				all = append(all, cloud.Tag{ResourceID: id, Key: "aws:recycle-bin:" + key, Value: value})
			}
		}
	}
	slices.SortFunc(all, func(a, b cloud.Tag) int { return strings.Compare(tagKey(a), tagKey(b)) })
	return all, err
}

// outsideBin removes the tags of resources that are in the Recycle Bin.
func outsideBin(ctx context.Context, rx store.Rx, tags []cloud.Tag) ([]cloud.Tag, error) {
	ids := slices.Compact(action.Each(tags, func(t *cloud.Tag) string { return t.ResourceID }))
	recycled, err := ec2.InBin(ctx, rx, action.Account(ctx), ids)
	slices.Sort(recycled)
	return slices.DeleteFunc(tags, func(t cloud.Tag) bool {
		_, hidden := slices.BinarySearch(recycled, t.ResourceID)
		return hidden
	}), err
}
