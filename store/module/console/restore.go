package console

import "eucad/store"

var restorePolicies = []store.RestorePolicy{
	store.Bookkeeping(Sessions.Kind), // every restore ends them; see Session.Restored
	store.Follow(Providers),
	store.Follow(Rules),
}
