package main

var researchHowTos = []howTo{
	{page: "docs/research/replay.md", after: "grep -o '<svg' report.html", want: `spread +powersave.*<svg`},
	{page: "docs/research/scheduling-policies.md", before: "start_cloud", after: `launch; eucad explain "$instance"`, want: `site\.star`},
	{page: "docs/research/tutorial.md", before: "start_cloud; launch",
		after: `launch; eucad explain "$instance"; grep -o '<svg' report.html`,
		want: `spread +roundrobin +bestfit\.star\n.*policy failures +0 +0 +0\n.*failed over +1\n` +
			`.*policy bestfit\.star.*<svg`},
}
