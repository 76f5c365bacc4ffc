package ssm

import "eucad/store"

// Newer parameters and versions are kept all the same, because the module is Encrypted.
var restorePolicies = []store.RestorePolicy{store.RollBack(parameters), store.Bookkeeping(versions.Kind)}
