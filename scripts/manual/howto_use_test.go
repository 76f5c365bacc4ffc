package main

import "slices"

// preparedShell is what the quick start and docs/use/clients.md set up for the other guides.
const preparedShell = `start_cloud; export AWS_DEFAULT_OUTPUT=text
	call CreateKeyPair KeyName=mine KeyType=ed25519
	call CreateSecurityGroup GroupName=ssh GroupDescription=SSH`

var useHowTos = slices.Concat(computeHowTos, networkHowTos, serviceHowTos, []howTo{
	{page: "docs/use/clients.md",
		before: "start_cloud; eucad image import empty.raw --name tiny; unset ami AWS_ACCESS_KEY_ID",
		after:  "echo $ami", want: `:root\nami-[0-9a-f]+\n$`},
})
