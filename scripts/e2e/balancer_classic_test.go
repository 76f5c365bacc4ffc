package e2e

import (
	"errors"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestClassicBalancer runs the node on another host than the front end, so logs and metrics take the peer route.
func TestClassicBalancer(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, `host outside -
host first  eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head --mesh off
host second eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774 --mesh off
`)
	front := l.front("first")
	front.ok("eucad", "node", "cordon", "first")
	key, group := front.access(l.dir)
	g := front.newGuest(front.importDirectBoot(), key, group)
	g.sh("mkdir /www; echo guest >/www/index.html; httpd -h /www")
	front.text("ec2 authorize-security-group-ingress --protocol tcp --port 80 --cidr 172.31.0.0/16 --group-id", group)
	front.text("s3api create-bucket --bucket logs")
	front.text("s3api put-bucket-policy --bucket logs --policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",
		"Principal":{"AWS":"127311923021"},"Action":"s3:PutObject","Resource":"arn:aws:s3:::logs/*"}]}`)

	elb := func(line string) string { return front.text("elb " + line + " --load-balancer-name web") }
	elb(`create-load-balancer --availability-zones eucad-1a --listeners
		Protocol=HTTP,LoadBalancerPort=80,InstancePort=80 Protocol=TCP,LoadBalancerPort=81,InstancePort=80`)
	elb("modify-load-balancer-attributes --load-balancer-attributes AccessLog={Enabled=true,S3BucketName=logs}")
	elb(`configure-health-check
		--health-check Target=HTTP:80/,Interval=5,Timeout=4,HealthyThreshold=2,UnhealthyThreshold=9`)
	elb("register-instances-with-load-balancer --instances " + g.id)
	addr := front.text("ec2 describe-network-interfaces --query NetworkInterfaces[0].Association.PublicIp --filters",
		"Name=description,Values=ELB web")
	client := alb{machine: front}
	client.answers("guest", addr+"/?logged")
	client.answers("guest", addr+":81")
	elb("wait instance-in-service")
	checkMetrics(front, g, "web", addr)
	elb("deregister-instances-from-load-balancer --instances " + g.id)
	client.answers("503", "-o", "/dev/null", "-w", "%{http_code}", addr)

	elb("delete-load-balancer")
	front.eventually("the last log file arrives", func() error {
		front.text("s3 sync s3://logs", l.dir+"/logs")
		lines, _ := front.try("find", l.dir+"/logs", "-name", "*_web_*_"+addr+"_*.log", "-exec", "cat", "{}", "+")
		if !strings.Contains(lines, ` 200 200 0 6 "GET http://`+addr+":80/?logged ") {
			return errors.New(lines)
		}
		return nil
	})
}
