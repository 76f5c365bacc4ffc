package main

var computeHowTos = []howTo{
	{page: "docs/use/images.md", before: preparedShell + `; mkdir build; printf '%510s\x55\xaa' "" >build/tiny.qcow2
		truncate -s 1M build/tiny.qcow2`, after: "eucad image list | grep -c -e amzn2 -e my-image || true",
		want: `^ami-0123456789abcdef0\tamzn2-.*\n0\n$`},
	{page: "docs/use/instances.md", before: preparedShell,
		want: `^#!/bin/sh\necho "configured by .*\n2\nt2\.nano\n.*x1\.tiny +[1-9]`},
	{page: "docs/use/reservations.md",
		before: "settings+=(--sim-nodes 3); " + preparedShell + "; eucad account create alice",
		want:   `"available": 1\n.*\ni-\w+\tm5\.large\n.*SUCCESSFUL\th-`},
	{page: "docs/use/aws-names.md", before: preparedShell, after: "aws ec2 describe-tags", want: `aws-names.*regional`},
	{page: "docs/use/functions.md", before: preparedShell, after: "aws lambda list-functions --query 'length(Functions)'",
		want: `Active\n0\n$`},
	{page: "docs/use/databases.md", before: preparedShell + "; hasten_rds_waiters",
		after: "aws rds describe-events --query 'Events[].Message'; " +
			"aws rds describe-db-instances --query 'length(DBInstances)'",
		want: `DB instance created.*DB instance deleted.*\n0\n$`},
	{page: "docs/use/scheduled-snapshots.md", before: preparedShell, want: `snap-\w+\tcompleted\t`},
	{page: "docs/use/recycle-bin.md", before: preparedShell,
		want: `vol-.*safety net.*\tcompleted\tprecious\n.*7d, for all deletions.*3d, for`},
	{page: "docs/use/systems-manager.md", before: preparedShell, want: `instance-profile/managed.*shutting-down`},
	{page: "docs/use/hibernation.md", before: preparedShell, want: `^Client\.UserInitiatedHibernate\n.*pending`},
	{page: "docs/use/spot.md", before: preparedShell, want: `(\ni-\w+\tt2\.\w+){2}\n.*\tdeleted`},
}
