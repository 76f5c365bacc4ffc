package secretsmanager

import (
	"context"
	"time"

	"eucad/store"
)

var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{store.ReviveIf(secrets, reviveSecret), store.Revive(values)},
	Items: []store.Item{{Noun: "secret", Table: secrets, AddParts: addValues}},
}

// reviveSecret cancels a scheduled deletion, whose date may have passed. It turns rotation off, because the value
// may be outdated, and the function may have another purpose by now.
func reviveSecret(s *Secret) bool {
	s.Deleted, s.Expires, s.Policy = time.Time{}, time.Time{}, store.DenyStatements(s.Policy)
	if run := s.Rotation.Run; run.Test && s.Stages[Pending] == run.Version { // no rotation may continue with that copy
		delete(s.Stages, Pending)
	}
	s.Rotation.Enabled, s.Rotation.Next, s.Rotation.Run = false, time.Time{}, Run{}
	return true
}

func addValues(ctx context.Context, backup store.Rx, v *store.Revival) error {
	s := store.RevivedRows[*Secret](v)[0]
	var ids []string
	for _, version := range s.Versions {
		ids = append(ids, s.value(version, nil).ID)
	}
	return v.Add(ctx, backup, values, ids...)
}
