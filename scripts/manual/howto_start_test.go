package main

// goRunAndWrappedAWS makes "go run ." the binary under test. That binary starts aws itself, so it needs
// doctest.AWSFunction as a program.
const goRunAndWrappedAWS = `go() { eucad "${@:3}"; }
	mkdir bin
	printf '#!/bin/sh\nexec %q --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"\n' "$(type -P aws)" |
		install /dev/stdin bin/aws
	export PATH=$PWD/bin:$PATH TMPDIR=$PWD`

var startHowTos = []howTo{
	{page: "README.md", before: goRunAndWrappedAWS, want: `^i-\w+\tt3\.micro\t172\.31\.[\d.]+\tpending\n$`},
	{page: "docs/start/simulator.md", after: "eucad instances | grep -c t3.micro || true",
		// Clients wait for this server themselves.
		before: `await_start() { :; }; export TMPDIR=$PWD`,
		want:   `export AWS_ACCESS_KEY_ID=test\n.*:8780/login.* t3\.micro .*\nok\n\{\}\n0\n$`},
}
