package application

import (
	"fmt"
	"testing"
)

func TestHibernatedWarmPool(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		byMemory := func(i instance) string {
			h := s.row(i.ID).Hibernation
			return fmt.Sprintf("saved=%t/failed=%t", h.Image.Saved, h.Failure != "")
		}
		s.create(1, "")
		s.change("PutWarmPool" + web +
			"PoolState=Hibernated MaxGroupPreparedCapacity=3 InstanceReusePolicy.ReuseOnScaleIn=true")
		s.expect(byState, "1 InService, 2 Warmed:Hibernated")
		s.scale(3)
		s.expect(byState, "3 InService")
		s.expect(byMemory, "3 saved=false/failed=false")
		s.scale(0) // the first instance was launched without hibernation
		s.expect(byState, "2 Warmed:Hibernated, 1 Warmed:Stopped")
		s.expect(byMemory, "1 saved=false/failed=true, 2 saved=true/failed=false")
	})
}
