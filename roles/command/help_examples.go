package command

import (
	"strings"

	"github.com/urfave/cli/v3"
)

// examples end the descriptions of eucad and its main commands. TestHelpExamples in scripts/manual checks them.
var examples = []struct{ command, lines string }{
	{"eucad", `
   eucad sim                          # start a simulated cloud; needs no root
   eucad sim -- pytest                # run a command against a temporary one
   eucad setup                        # make this host a real cloud
   eval "$(eucad credentials --env)"  # point AWS clients at it
   eucad doctor                       # find out what is wrong`},
	{"eucad account", `
   eucad account create alice
   eucad account limit alice vcpus=64 elastic-ips=10
   eucad account suspend alice --stop`},
	{"eucad audit", `
   eucad audit --failed
   eucad audit --account alice --changes`},
	{"eucad backup", `
   eucad backup key    # store this on another machine
   eucad backup --to /mnt/backups
   eucad backup verify /mnt/backups
   eucad backup prune --yes /mnt/backups --keep-daily 7 --keep-weekly 4`},
	{"eucad cdk-template", `
   eucad cdk-template >bootstrap.yaml  # then: cdk bootstrap --template bootstrap.yaml
   eucad sim --cdk -- npx cdk deploy   # the simulator can bootstrap itself`},
	{"eucad console", `
   eucad console
   eucad console --account alice`},
	{"eucad credentials", `
   eval "$(eucad credentials --env)"
   eucad credentials --account alice --write --profile alice`},
	{"eucad rebalance", `
   eucad rebalance preview
   eucad rebalance preview --threshold 60 --json`},
	{"eucad selftest", `
   eucad selftest         # all nodes
   eucad selftest n7 n8   # only these`},
	{"eucad doctor", `
   eucad doctor          # this host
   eucad doctor --cloud  # all hosts`},
	{"eucad image", `
   eucad image catalog
   eucad image pull debian-12
   eucad image import disk.qcow2 --name my-image --public`},
	{"eucad install", `
   eucad install root@node1 root@node2
   eucad install --role cluster,node --zone us-east-1b --set public-routing=head root@head2`},
	{"eucad node", `
   eucad node groups
   eucad node baseline us-east-1a/amd/pc-q35 --dry-run
   eucad node drain node1 --dry-run
   eucad node capacity --type 't3.*'
   eucad node drain node1     # before maintenance
   eucad node uncordon node1  # afterwards`},
	{"eucad restore", `
   eucad restore --dry-run FILE.backup                       # only the report
   eucad restore FILE.backup                                 # in place
   eucad restore --rewind 2027-01-05T09:00:00Z FILE.backup   # undo later changes of the records
   eucad restore --take-over --key backup.key FILE.backup    # on a new host
   eucad restore --volume vol-0123456789abcdef0 FILE.backup  # one volume, while eucad runs
   eucad restore --account alice FILE.backup                 # one deleted account, likewise`},
	{"eucad site-network", `
   eucad site-network add lab --interface eno1.40 --address 192.168.40.2/24
   eucad site-network set lab --router 192.168.40.1 --ranges 192.168.40.0/24,10.200.0.0/16
   eucad site-network grant lab vpc-0123456789abcdef0`},
	{"eucad token", `
   eucad token create --zone us-east-1a --ttl 1h
   eucad token create --zone us-east-1a --reusable --name 'n[01-16]' --out tokens`},
	{"eucad upgrade", `
   eucad upgrade eucad_VERSION_amd64.deb
   eucad upgrade --rollback`},
	{"eucad usage", `
   eucad usage                # one row for each account
   eucad usage --by account   # one row for each of their resource types and states
   eucad usage --by account,type
   eucad usage --from 2026-11 --to 2026-12 --by account,tag:team --csv`},
	{"eucad pool", `
   eucad pool move --zone us-east-1a --to rbd:eucad --limit 200M
   eucad pool map --type st1,sc1 --to /mnt/hdd`},
	{"eucad zone", `
   eucad zone add us-east-1b
   eucad zone add us-east-1d --alias-of us-east-1c`},
}

func addExamples(app *cli.Command) {
	app.Description = withExamples(app.Description, app.Name)
	for _, c := range app.Commands {
		c.Description = withExamples(c.Description, app.Name+" "+c.Name)
	}
}

func withExamples(description, command string) string {
	for _, e := range examples {
		if e.command == command {
			return strings.TrimLeft(description+"\n\nExamples:\n"+e.lines, "\n")
		}
	}
	return description
}
