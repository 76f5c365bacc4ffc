package autoscaling

import "eucad/store"

// Groups need their subnets and instances.
var revival = store.RevivalPolicy{Rules: []store.RevivalRule{store.Revive(Configurations)}}
