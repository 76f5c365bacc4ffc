package main

var operateHowTos = []howTo{
	{page: "docs/operate/repair.md", before: "start_cloud", want: `^ok .*1 image.*Found nothing to drop`},
	{page: "docs/operate/accounts.md", before: "start_cloud", after: "eucad account list | grep -c alice || true",
		want: `vcpus +64 .*\n0\n$`},
	{page: "docs/operate/audit.md", before: "start_cloud; launch; call DeleteKeyPair || true",
		want: `RunInstances +OK .*DeleteKeyPair +MissingParameter`},
	{page: "docs/operate/backup.md", before: preparedShell + "; launch",
		want: `Restored.* full .*/mnt/other-disk/eucad-`},
	{page: "docs/operate/maintenance.md", before: "start_cloud; launch",
		after: "await_state running; eucad instances | grep -vc $node",
		want:  `\n2\n$`}, // the heading, and the instance on the other node
	{page: "docs/operate/monitoring.md", before: "start_cloud; launch", after: "await_state terminated",
		want: `Volume pool .*\neucad_instances`},
	{page: "docs/operate/restore.md", before: `start_cloud; eucad backup; eucad backup --all --to "$PWD/mnt/backups"
		cp "$EUCAD_DIR/backup.key" .; lose_store=1`,
		after: "eucad restore --confirm --yes || true; call DescribeImages", // the log's first backup may have been cut off
		want:  `(Restored.*){2}<name>empty<`},
	{page: "docs/operate/restore-one.md", before: preparedShell, want: `Restored the secret .*\ncorrect horse\n`},
	{page: "docs/operate/usage.md", before: "start_cloud; launch", want: `EUR.*BoxUsage:t3\.micro.*admission +95% .*EUR`},
}
