package imds

import (
	"maps"
	"slices"

	"eucad/store/cloud"
)

// managedKeys is the folder that EC2 Instance Connect's guest scripts read. keys are the oldest first.
func managedKeys(keys []cloud.ManagedKey) entry {
	if len(keys) == 0 {
		return entry{}
	}
	records := map[string]string{}
	for _, k := range keys {
		records[k.User] += k.Record + "\n"
	}
	var users, responses []entry
	for _, user := range slices.Sorted(maps.Keys(records)) {
		users = append(users, value(user, records[user]))
	}
	newest := keys[len(keys)-1]
	for _, name := range slices.Sorted(maps.Keys(newest.OCSP)) {
		responses = append(responses, value(name, string(wrap(newest.OCSP[name]))))
	}
	e := folder("managed-ssh-keys", folder("active-keys", users...), value("signer-cert", newest.Chain),
		folder("signer-ocsp", responses...))
	e.unlisted = true // cloud-init would fail if a key expired while it reads the tree
	return e
}
