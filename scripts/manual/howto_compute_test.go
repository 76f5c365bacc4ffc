package main

var computeHowTos = []howTo{
	{page: "docs/use/images.md", before: `start_cloud; printf '%510s\x55\xaa' "" | tee disk.qcow2 >amzn2.qcow2
		truncate -s 1M disk.qcow2 amzn2.qcow2`, after: "eucad image list | grep -c amzn2 || true",
		want: `ami-0123456789abcdef0 .*137112412989.*\n0\n$`},
	{page: "docs/use/instances.md", before: preparedShell,
		want: `^#!/bin/sh\necho hello >/etc/motd\n.*\nt2\.small\n.*x1\.tiny +[1-9]`},
	{page: "docs/use/reservations.md",
		before: preparedShell + "; eucad account create alice",
		want:   `\n1\tcr-[0-9a-f]+\t.*HOSTIDS\th-.*\thost\n`},
	{page: "docs/use/aws-names.md", before: preparedShell, after: "aws ec2 describe-tags", want: `aws-names.*global`},
	{page: "docs/use/scheduled-snapshots.md", before: preparedShell, after: "aws dlm get-lifecycle-policies",
		want: `daily\tpolicy-.*ENABLED`},
	{page: "docs/use/recycle-bin.md", before: preparedShell,
		want: `EBS_SNAPSHOT\savailable.*7d, for all deletions.*1 \(at most 1 GiB\).*vol-.*safety net`},
	{page: "docs/use/systems-manager.md", before: preparedShell, want: `instance-profile/managed.*rate\(7 days\)`},
	{page: "docs/use/hibernation.md", before: preparedShell, want: `stopping`},
	{page: "docs/use/spot.md", before: preparedShell, want: `\tspot\t.*sir-\w+\tcancelled.*\tdeleted`},
}
