package admin

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An Inventory is what the deletion of an account would destroy.
type Inventory struct {
	Account   cloud.Account        `json:"account"`
	Resources map[store.Kind]int64 `json:"resources"`
	Protected []string             `json:"protected,omitempty"` // instances with termination protection

	// DeleteAt is until when the deletion could be undone.
	DeleteAt time.Time `json:"delete_at"`
}

// Lines describes it to an operator.
func (v Inventory) Lines() []string {
	lines := ResourceCounts(v.Resources)
	if len(v.Protected) > 0 {
		lines = append(lines, "despite termination protection: "+strings.Join(v.Protected, ", "))
	}
	return lines
}

// ResourceCounts returns sorted lines such as "kms key: 2".
func ResourceCounts(counts map[store.Kind]int64) (lines []string) {
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		if n := counts[kind]; n > 0 {
			lines = append(lines, fmt.Sprintf("%s: %d", strings.ReplaceAll(string(kind), "_", " "), n))
		}
	}
	return lines
}

// inventory answers GET /accounts/{name}/inventory.
func (s *Server) inventory(r *http.Request) (out Inventory, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if out.Account, err = find(ctx, rx, r.PathValue("name")); err != nil {
			return err
		}
		counts, err1 := rx.CountResources(ctx, out.Account.ID)
		instances, err2 := ec2.Instances.List(ctx, rx, out.Account.ID)
		out.DeleteAt, err = deletionDate(ctx, rx, out.Account)
		if err := errors.Join(err, err1, err2); err != nil {
			return err
		}
		for _, i := range instances {
			if i.State == cloud.Terminated {
				counts[ec2.KindInstance]--
			} else if i.TerminationProtected {
				out.Protected = append(out.Protected, i.ID)
			}
		}
		counts["bucket"], out.Resources = int64(s.CountBuckets(out.Account.ID)), counts
		return nil
	})
	return out, err
}
