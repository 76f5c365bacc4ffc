package admin

import "testing"

func TestNameInARN(t *testing.T) {
	const elb, group = "arn:aws:elasticloadbalancing:r:1:", "arn:aws:autoscaling:r:1:"
	const uuid = "37d08c31-58bd-46ef-a2b5-0e0aa025cc8a"
	for id, want := range map[string]string{
		"i-0123":                                "",
		elb + "loadbalancer/app/front/23f1":     "front",
		elb + "loadbalancer/classic":            "classic",
		elb + "listener/net/front/23f1/99aa":    "front",
		"eni-1/" + elb + "targetgroup/web/669d": "web",
		group + "autoScalingGroup:" + uuid + ":autoScalingGroupName/workers":            "workers",
		group + "scalingPolicy:" + uuid + ":autoScalingGroupName/workers:policyName/up": "workers/up",
		"arn:aws:cloudformation:r:1:stack/shop/" + uuid:                                 "shop",
		"arn:aws:sns:r:1:orders:" + uuid:                                                "orders",
		"arn:aws:cloudwatch:r:1:alarm:a:b/c":                                            "a:b/c",
	} {
		if got := nameInARN(id); got != want {
			t.Errorf("nameInARN(%q) = %q, want %q", id, got, want)
		}
	}
}
