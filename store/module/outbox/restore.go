package outbox

import "eucad/store"

// A notification that was delivered is not sent again.
var restorePolicies = []store.RestorePolicy{store.RollBack(entries).StaysDeleted().Silently()}
