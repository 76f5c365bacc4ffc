package main

var startHowTos = []howTo{
	{page: "docs/start/simulator.md", after: "eucad instances | grep -c t3.micro || true",
		// Clients wait for this server themselves.
		before: `await_start() { :; }; export TMPDIR=$PWD`,
		want:   `export AWS_ACCESS_KEY_ID=test\n.*:8780/login.* t3\.micro .*\nok\n\{\}\n0\n$`},
}
