package main

var serviceHowTos = []howTo{
	{page: "docs/use/iam.md", before: preparedShell,
		want: `\ni-[0-9a-f]+\n.*\(UnauthorizedOperation\).*user/intern .*no identity-based policy allows the ` +
			`ec2:RunInstances.*instance-profile/reader\n.*t2\.nano\st2\.nano\n$`},
	{page: "docs/use/events.md", before: preparedShell,
		after: `aws sqs receive-message --queue-url "$queue" --max-number-of-messages 10`,
		want:  `"source":"aws.ec2".*s3:TestEvent`},
	{page: "docs/use/notifications.md", before: preparedShell, want: `"Message":"hello"`},
	{page: "docs/use/queues.md", before: preparedShell, want: `MESSAGES\thello`},
	{page: "docs/use/s3.md", before: preparedShell, after: "aws s3api get-bucket-logging --bucket demo",
		want: `\nWelcome\n.*logs\tdemo/\n$`},
	{page: "docs/use/logs.md", before: preparedShell, want: `web.*ERROR disk full`},
	{page: "docs/use/secrets.md", before: preparedShell,
		want: `shop/db\sexample.*/shop/db/password\sexample.*my secret\nVerified OK.*has the default key policy`},
	{page: "docs/use/tags.md", before: preparedShell, want: `arn:aws:s3:::receipts\tarn:aws:sns:\S+:orders`},
}
