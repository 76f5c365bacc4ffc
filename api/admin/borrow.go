package admin

import (
	"cmp"
	"math"
	"net/http"

	"eucad/store"
	"eucad/store/module/ec2"
)

// Borrowing is what decides how many nodes to borrow from a batch system.
type Borrowing struct {
	Waiting int    `json:"waiting"` // Spot requests and fleets that lack capacity
	Wanted  int    `json:"wanted"`  // further nodes that they need at least
	Nodes   []Node `json:"nodes"`   // those that a job holds
}

// borrowing answers GET /borrowing.
func (s *Server) borrowing(r *http.Request) (b Borrowing, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		fleet, err := ec2.ReadFleet(ctx, rx)
		if err != nil {
			return err
		}
		largest := 0
		for _, c := range fleet {
			if c.Node.Lending.Batch {
				largest = max(largest, c.Node.CPUs)
			}
			if c.Node.Lending.Job != "" {
				b.Nodes = append(b.Nodes, newNode(*c.Node, c.Use))
			}
		}
		largest = cmp.Or(largest, math.MaxInt32) // nodes that are switched off may not have joined yet
		waiting, cpus, err := ec2.SpotDemand(ctx, rx, largest)
		b.Waiting, b.Wanted = waiting, max((cpus+largest-1)/largest, min(waiting, 1))
		return err
	})
	return b, err
}
