package main

var startHowTos = []howTo{
	{page: "docs/start/simulator.md", want: `^ami-.*eucad-1a.*eucad-1b`},
}
