package main

var networkHowTos = []howTo{
	{page: "docs/use/auto-scaling.md", before: preparedShell, want: `INSTANCEREFRESHES\sweb`},
	{page: "docs/use/certificates.md", before: preparedShell, after: `openssl x509 -in ca.pem -noout -subject
		aws acm get-certificate --certificate-arn "$arn" --query Certificate --output text >leaf.pem
		eucad account domain add admin lab.example.edu 2>&1
		eucad ca export acm >wider.pem
		openssl verify -CAfile ca.pem -untrusted wider.pem -purpose sslserver leaf.pem
		openssl verify -CAfile wider.pem -purpose sslserver leaf.pem
		eucad ca replace acm
		eucad ca finish acm`,
		want: "eucad ACM cloud CA.*not valid for lab.example.edu.*leaf.pem: OK.*leaf.pem: OK.*acm +new.*acm +current"},
	{page: "docs/use/cloudformation.md", before: preparedShell, want: `OUTPUTS\sAddress\s172\..*Modify\sServer`},
	{page: "docs/use/cloudwatch.md", before: preparedShell, after: "eucad account limit admin | grep '^custom-metrics '",
		want: `EXTENDEDSTATISTICS\s240.*VALUES\s100.*custom-metrics .*\b1 `},
	{page: "docs/use/load-balancers.md", before: preparedShell,
		want: `\nweb-\w+\.[\w-]+\.elb\..*\nlegacy-.* is active.*\shealthy`},
	{page: "docs/use/dns.md", before: preparedShell, after: "eucad account domain remove admin lab.example.edu",
		want: `PENDING.*\n192.0.2.1\n.*admin +lab.example.edu +assigned.*removed lab`},
	{page: "docs/use/vpc.md", before: preparedShell,
		after: `aws ec2 describe-route-tables --query 'RouteTables[].Routes[?VpcPeeringConnectionId][].State'`,
		want:  `192\.0\.2\.0/24.*eipassoc-.*\tfl-.*\nactive\tactive\n$`},
}
