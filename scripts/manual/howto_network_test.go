package main

var networkHowTos = []howTo{
	{page: "docs/use/auto-scaling.md", before: preparedShell,
		after: "aws autoscaling describe-auto-scaling-groups --query 'length(AutoScalingGroups)'",
		want:  `\ni-[0-9a-f]+\tt2\.nano\n.*increasing the capacity from 0 to 1.*TargetTracking-workers-AlarmHigh.*\n0\n$`},
	{page: "docs/use/certificates.md", before: preparedShell, after: `openssl x509 -in ca.pem -noout -subject
		aws acm get-certificate --certificate-arn "$arn" --query Certificate --output text >leaf.pem
		eucad account domain add admin lab.example.edu 2>&1
		eucad ca export acm >wider.pem
		openssl verify -CAfile ca.pem -untrusted wider.pem -purpose sslserver leaf.pem
		openssl verify -CAfile wider.pem -purpose sslserver leaf.pem
		eucad ca replace acm
		eucad ca finish acm`,
		want: "HTTPS.*eucad ACM cloud CA.*not valid for lab.example.edu.*leaf.pem: OK.*leaf.pem: OK.*acm +new.*acm +current"},
	{page: "docs/use/cloudformation.md", before: preparedShell,
		want: `CREATE_COMPLETE.*Modify\tServer\tFalse\nUPDATE_COMPLETE\n`},
	{page: "docs/use/cloudwatch.md", before: preparedShell, after: "eucad account limit admin | grep '^custom-metrics '",
		want: `\t240\.0\n100\.0\n.*custom-metrics .*\b1 `},
	{page: "docs/use/dns.md", before: preparedShell,
		after: `aws route53 test-dns-answer --hosted-zone-id "$zone" --record-name "www.$domain" --record-type A
			eucad account domain remove admin lab.example.edu`,
		want: `PENDING.*admin +lab.example.edu +assigned.*RECORDDATA\t192.0.2.1\n.*removed lab`},
	{page: "docs/use/lifecycle-hooks.md", before: preparedShell,
		after: "aws autoscaling describe-auto-scaling-groups --query 'length(AutoScalingGroups)'",
		want:  `\ni-[0-9a-f]+\ni-[0-9a-f]+\n.*\n0\n$`},
	{page: "docs/use/load-balancers.md", before: preparedShell, want: `Staff only.*\tTCP\n.*INSTANCES\ti-.* is active`},
	{page: "docs/use/private-networks.md", before: preparedShell,
		after: `aws ec2 describe-route-tables --query 'RouteTables[].Routes[?VpcPeeringConnectionId][].State'`,
		want:  `\nactive\tactive\n$`},
	{page: "docs/use/vpc.md", before: preparedShell, after: `echo "$log"`, want: `0\.0\.0\.0/0.*eipassoc-.*\nfl-`},
}
