package main

var serviceHowTos = []howTo{
	{page: "docs/start/class.md", before: preparedShell + "; ami=$(eucad image import empty.raw --name tiny --public)",
		after: "eucad account list | grep -c student || true",
		want: `user/student1\n.*\(VcpuLimitExceeded\).*\(UnauthorizedOperation\).*\n0\n.*InvalidInstanceID.NotFound.*` +
			`student1 is stopping.*student2 is suspended.*will be deleted.*\n0\n$`},
	{page: "docs/use/iam.md", before: preparedShell,
		want: `\(DryRunOperation\).*\(UnauthorizedOperation\).*user/intern .*no identity-based policy allows the ` +
			`ec2:RunInstances.*StopInstances\timplicitDeny`},
	{page: "docs/use/events.md", before: preparedShell, want: `"event": "createVolume"`},
	{page: "docs/use/notifications.md", before: preparedShell, want: `^Release 2 is out\n$`},
	{page: "docs/use/queues.md", before: preparedShell, want: `resize-photo\n.*NotVisible": "0"`},
	{page: "docs/use/s3.md", before: preparedShell, want: `\n(Welcome\n){4}`},
	{page: "docs/use/cloudtrail.md", before: preparedShell, want: `CreateSecurityGroup\troot\n.*"eventName":"Delete`},
	{page: "docs/use/logs.md", before: preparedShell, want: `web\tERROR disk full`},
	{page: "docs/use/secrets.md", before: preparedShell,
		want: `second-password\nfirst-password\n.*/shop/db/password\sexample.*my secret\n.*has the default key policy`},
	{page: "docs/use/examples.md", before: preparedShell,
		want: `^(broken-photo\n){2}None\nbroken-photo\nbuild\ttest\nAn error message\n"key":"hello.txt"\nVerified OK\n` +
			`.*user/example-intern\nASIA\w+\n.*assumed-role/example-auditor/audit\n172\.31\.0\.0/16\n` +
			`.*REST.GET.OBJECT index.html .*` +
			`/DisplayName\t"?blue"?\t"?green.*\nTopic\texample-backend\ni-\w+\n$`},
	{page: "docs/use/tags.md", before: preparedShell, want: `arn:aws:s3:::receipts\narn:aws:sns:\S+:orders`},
}
