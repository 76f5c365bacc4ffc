package main

var useHowTos = []howTo{
	{page: "docs/use/iam.md", before: "start_cloud",
		want: `\ni-[0-9a-f]+\n.*\(UnauthorizedOperation\).*user/intern .*no identity-based policy allows the ` +
			`ec2:RunInstances.*instance-profile/reader\n.*t2\.nano\st2\.nano\n$`},
	{page: "docs/use/images.md", before: `start_cloud; printf '%510s\x55\xaa' "" | tee disk.qcow2 >amzn2.qcow2
		truncate -s 1M disk.qcow2 amzn2.qcow2`, after: "eucad image list | grep -c amzn2 || true",
		want: `ami-0123456789abcdef0 .*137112412989.*\n0\n$`},
	{page: "docs/use/instances.md", before: "start_cloud", want: `x1\.tiny +[1-9]`},
	{page: "docs/use/secrets.md", before: "start_cloud", want: `/shop/db/password\sexample`},
	{page: "docs/use/secrets.md", before: "start_cloud", want: `my secret.*has the default key policy`},
	{page: "docs/use/secrets.md", before: "start_cloud", want: `shop/db\sexample`},
}
