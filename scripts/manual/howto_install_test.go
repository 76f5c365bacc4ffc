package main

var installHowTos = []howTo{
	{page: "docs/install/first-host.md", before: "start_cloud", after: "eucad node list", want: `in service`},
	{page: "docs/install/remote-access.md", before: "start_cloud",
		want: `https://.*ca-bundle\.pem|ca-bundle\.pem.*https://`},
}
