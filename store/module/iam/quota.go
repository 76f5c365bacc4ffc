package iam

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// QuotaTrustSize is the kind of the quota on the size of a role's trust policy.
const QuotaTrustSize = "iam-trust-policy-size"

func attachmentKind(t EntityType) string { return "iam-policies-per-" + string(t) }

func attachmentQuota(t EntityType, limit, highest int64) cloud.Quota {
	return cloud.Quota{Kind: attachmentKind(t), Name: "Managed policies per " + string(t), Default: limit,
		Max: highest, Unit: "managed policies", Per: string(t), Fault: "LimitExceeded"}
}

var trustSizeQuota = cloud.Quota{Kind: QuotaTrustSize, Name: "Role trust policy length", Default: 2048,
	Max: 8192, Unit: "characters", Per: "trust policy", Fault: "LimitExceeded"}

// AllowAttachment returns a Fault unless another managed policy may be attached to a user, group or role.
func AllowAttachment(ctx context.Context, tx store.Tx, e *Entity) error {
	limits, err := tx.Limits(ctx, e.AccountID)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(Module.Quotas, func(q cloud.Quota) bool { return q.Kind == attachmentKind(e.Type) })
	return limits.AllowQuota(&Module.Quotas[i], int64(len(e.Attached)), 1)
}
