package lookup

import (
	"encoding/json"
)

// Recast copies a wire type into another whose members have the same names, as those of a launch template and of
// RunInstances do. It drops the members that T lacks.
func Recast[T any](from any) (to T, err error) {
	text, err := json.Marshal(from)
	if err != nil {
		return to, err
	}
	err = json.Unmarshal(text, &to)
	return to, err
}
