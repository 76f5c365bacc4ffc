package host

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/database"
	"eucad/roles/host/upgrade"
)

// CheckUpgrade runs beside the eucad of version from. It returns a failed finding for each reason why this version
// would not start with c, and notes on the changes that the cloud's users will notice.
func CheckUpgrade(ctx context.Context, c config.Config, from string) (found []admin.Finding) {
	var refused []error
	if database.HasFrontEnd(c.Dir) {
		refused = frontend.CheckFiles(c)
	}
	if c.Hypervisor != "sim" && !slices.Equal(c.Roles, []string{"frontend"}) {
		refused = append(refused, checkPublicInterface(c.PublicInterface))
	}
	if c.Hypervisor != "sim" && slices.ContainsFunc(c.Roles, func(r string) bool { return r == "all" || r == "cluster" }) {
		for _, pool := range append([]string{cmp.Or(c.Volumes, filepath.Join(c.Dir, "volumes"))}, c.VolumePools...) {
			if !strings.HasPrefix(pool, "rbd:") {
				refused = append(refused, checkPool(pool))
			}
		}
	}
	for _, err := range refused {
		if err != nil {
			found = append(found, admin.Finding{What: "eucad " + config.Version + " would refuse this: " + err.Error()})
		}
	}
	if strings.HasPrefix(from, upgrade.Release+".") {
		return found
	}
	return append(found, upgrade.Steps(ctx, c)...)
}
