package action

import (
	"reflect"

	"eucad/api/query"
	"eucad/store/cloud"
)

// MergeSharing applies the flat form of a change of permissions, an operation and a list, to the structured form.
// A request may have both, as Packer's do, if they agree.
func MergeSharing[T any](operation *string, flat []T, add, remove *[]T) error {
	op, structured, to := query.Val(operation), len(*add)+len(*remove) > 0, add
	switch {
	case op == "remove", op == "" && structured && len(*add) == 0:
		to = remove
	case op != "add" && (op != "" || len(flat) > 0 && !structured):
		return Invalid("operationType", op, "It must be add or remove.")
	}
	if !structured {
		*to = flat
		return nil
	}
	if len(flat) > 0 && !reflect.DeepEqual(flat, *to) {
		return cloud.Faultf("InvalidParameterCombination", "UserId and UserGroup differ from the permissions to change.")
	}
	return nil
}
