package integration

import (
	"testing"
	"time"

	"eucad/net/balancer"
)

func TestRetiredNodesAreLimited(t *testing.T) {
	runBalancing(t, "a1 b1", func(s *balancingSite) {
		s.create(balancer.Application)
		other := s.call("ec2:CreateSubnet CidrBlock=172.31.200.0/24 AvailabilityZone=test-1a VpcId=" + s.vpc).
			Field("subnetId")
		moveTo := "elbv2:SetSubnets LoadBalancerArn=" + s.lb + " Subnets.member.1=" + s.subnets[zoneB] + " Subnets.member.2="
		for _, subnet := range []string{other, s.subnets[zoneA], other} {
			s.call(moveTo + subnet)
		}
		s.try(moveTo+s.subnets[zoneA]).Fails("InvalidConfigurationRequest", "Try again")
		s.wait(2 * time.Minute)
		s.call(moveTo + s.subnets[zoneA])
	})
}
