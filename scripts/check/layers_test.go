package check

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// rules lists, for each package, which of ours it may import, and why no more.
// There is no rule for a whole folder: what is new says what it needs.
var rules = []struct{ pkg, may, why string }{
	{"store/cloud", "",
		"the one vocabulary: everybody speaks it, so it knows nobody, does no I/O and can be read alone"},
	{"store/place/metered", "",
		"runs Starlark within limits, whatever it decides"},
	{"store/place", "store/cloud store/place/metered",
		"decides where instances go from what it is given, so that a simulation and a policy can ask it as well"},
	{"store/sqlite", "store/sqldb",
		"a database, whatever is kept in it"},
	{"store/usage", "",
		"arithmetic of events and hours, wherever they are kept"},
	{"store/audit", "store/cloud",
		"files of calls: they must be written when the store can't be"},
	{"store", "store/cloud store/place store/sqlite store/usage store/rowjson store/postgres store/sqldb " +
		"net/stale",
		"rows and the rules between nouns; it holds the fleet that placement reads, and knows neither API nor hosts"},
	{"store/object", "store/cloud store/sqlite store/postgres store/sqldb net/stale",
		"objects, whoever serves them: neither HTTP nor the cloud's other rows"},
	{"store/object/remote", "store/object",
		"objects' bytes in another S3: of the store it knows what that asks for"},
	{"store/object/objecttest", "store/object",
		"one suite for all that keeps objects' bytes, so it knows none"},
	{"store/block/fence", "",
		"the protocol by which volume servers take an image from each other: for Ceph and the simulator"},
	{"store/block", "store/block/fence",
		"volumes, whoever opens them: hypervisors by a protocol that anybody speaks, and snapshots by an interface"},
	{"store/block/cephtest", "",
		"a Ceph cluster of a test's own"},
	{"store/backup", "store store/kms store/object store/object/remote store/schema store/sqlite store/dbcopy " +
		"store/postgres store/deletion store/authority store/identity store/cloud store/datakey store/ssm store/iam",
		"the files of a front end, of which the store is one, made into one and back; whether eucad runs it does not know"},
	{"store/content", "store store/block store/cloud store/object store/datakey",
		"compares the store's records with the stored bytes, whether eucad runs or not"},
	{"store/identity", "store store/block store/cloud store/object store/postgres",
		"decides whether storage is the cloud's own, whether eucad runs or not"},
	{"store/datakey", "store store/cloud store/kms store/object store/ssm",
		"unwraps the keys of all encrypted data, for checks, backups and restores"},
	{"store/iam", "store store/cloud",
		"IAM's tables, as a module of the store"},
	{"store/rowjson", "",
		"decodes the JSON of rows, whatever their types"},
	{"store/sla", "store/usage",
		"compares usage events with service-level targets; it reads no store"},
	{"store/schema", "store store/iam store/ssm store/kms store/console store/sqldb",
		"the one list of the store's modules"},
	{"store/ssm", "store store/cloud store/kms",
		"Parameter Store's tables, as a module of the store"},
	{"hyper", "",
		"the idea of a machine, of which plans are made too"},
	{"hyper/disk", "",
		"image formats and the cache of images on a host; of machines it knows files"},
	{"hyper/libvirt", "hyper hyper/disk",
		"the real driver; never the simulated one, nor a network: a machine is told the names of its taps"},
	{"hyper/sim", "hyper",
		"a driver for a process that has no libvirt: it must not link it"},
	{"hyper/hypertest", "hyper scripts/tier",
		"one suite for every driver, so it knows none"},
	{"hyper/libvirt/libvirttest", "",
		"a libvirtd of a test's own"},
	{"net/fabric", "",
		"what a host's network is to be, which the front end computes: nothing of Linux"},
	{"net/fabric/fabrictest", "net/fabric",
		"one suite for every network, so it knows none"},
	{"net/guard", "",
		"what strangers may take of a server, whichever it is"},
	{"net/stale", "store/cloud",
		"whether a request's client is still there: servers and the stores' writers ask it, so it knows neither"},
	{"net/link", "",
		"netlink, below all that is Linux"},
	{"net/nft", "",
		"rules to nftables; devices are names to it"},
	{"net/firewall", "",
		"reads and opens other programs' firewalls; it knows devices and ports, not VPCs"},
	{"net/dhcp", "net/link",
		"a server on a tap of a namespace"},
	{"net/boot", "",
		"has firmware boot what it is told to, whatever that is"},
	{"net/dns", "",
		"a server on a socket that it is given"},
	{"net/ntp", "",
		"a server on a socket that it is given"},
	{"net/nat64", "",
		"translates packets that it is given"},
	{"net/mesh", "net/link",
		"tunnels between hosts, whatever goes through them"},
	{"net/linux", "net/fabric net/guard net/link net/nft net/dhcp net/dns net/firewall net/ntp net/nat64",
		"makes a host's network so; only whoever assembles a host imports it"},
	{"net/sim", "net/fabric",
		"a network for a process that is not root: it must not link the real one"},
	{"api/sigv4", "store/cloud",
		"checks a signature against a key that it is given; how a caller's words are quoted is the vocabulary's"},
	{"api/sigv4/sigv4test", "",
		"signs for tests"},
	{"api/query", "api/sigv4 store/cloud",
		"the protocol of all services: it knows no action, and of the store only what a Fault is"},
	{"api/service", "api/query store store/cloud api/authz api/policy",
		"defines a service and wraps its actions, so it knows no service"},
	{"api/ec2/wire", "api/query",
		"generated: requests and answers, nothing that acts"},
	{"api/sts/wire", "api/query",
		"generated, as api/ec2/wire"},
	{"api/iam/wire", "api/query",
		"generated, as api/ec2/wire"},
	{"api/ec2/action", "api/authz api/query api/ec2/wire store store/cloud store/place api/service " +
		"api/iam/directory",
		"what all families are made with, so it knows no family"},
	{"api/ec2/address", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/group", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/image", "api/ec2/volume api/ec2/action api/ec2/wire api/query store store/cloud api/authz " +
		"api/diskkey api/ec2/permission",
		"an image is made of volumes' snapshots"},
	{"api/ec2/key", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/network", "api/ec2/group api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"an interface is in security groups"},
	{"api/ec2/placement", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/region", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/route", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/group api/policy " +
		"api/ec2/permission api/iam/policydoc",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/host", "api/ec2/action api/ec2/wire api/query api/service store store/cloud store/place " +
		"api/ec2/permission",
		"Dedicated Hosts"},
	{"api/ec2/reservation", "api/ec2/action api/ec2/wire api/query api/service store store/cloud store/place " +
		"store/usage api/ec2/permission store/deletion",
		"Capacity Reservations and Capacity Blocks"},
	{"api/ec2/spot", "api/ec2/action api/ec2/instance api/ec2/wire api/query api/service store store/cloud " +
		"store/place store/usage api/ec2/permission store/deletion",
		"Spot requests and prices; it launches through the instance family"},
	{"api/ec2/fleet", "api/ec2/action api/ec2/instance api/ec2/template api/ec2/wire api/policy api/query " +
		"api/service store store/cloud api/authz api/ec2/permission store/deletion",
		"fleets; it launches through the instance family"},
	{"api/ec2/tag", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"tags are of every noun, which store knows"},
	{"api/ec2/template", "api/ec2/action api/ec2/wire api/query store store/cloud api/ec2/permission",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/volume", "api/ec2/action api/ec2/wire api/query store store/cloud api/diskkey api/ec2/permission " +
		"api/service",
		"a family of actions: what it shares with others is in action, and what ties nouns together in store"},
	{"api/ec2/instance", "api/ec2/address api/ec2/group api/ec2/image api/ec2/network api/ec2/placement " +
		"api/ec2/template api/ec2/volume store/place api/ec2/action api/ec2/wire api/query store " +
		"store/cloud api/authz api/diskkey api/ec2/permission api/service " +
		"api/ec2/instance/summary",
		"a launch brings all of them together"},
	{"api/ec2", "api/query api/ec2/wire api/ec2/action api/ec2/address api/ec2/group api/ec2/image " +
		"api/ec2/instance api/ec2/key api/ec2/network api/ec2/placement api/ec2/region api/ec2/route " +
		"api/ec2/tag api/ec2/template api/ec2/volume api/service api/ec2/host api/ec2/reservation " +
		"api/ec2/spot store/usage api/ec2/fleet api/authz api/ec2/permission",
		"the service: the families put together"},
	{"api/sts", "api/query api/sts/wire api/service api/authz api/iam/policydoc api/policy api/sts/oidc " +
		"api/sts/token store store/cloud store/iam",
		"the signature tells all: it needs no store"},
	{"api/iam", "api/iam/wire api/query api/service store store/cloud store/iam api/authz api/iam/directory " +
		"api/iam/policydoc api/iam/simulator api/policy",
		"IAM's actions over its own tables"},
	{"api/authz", "api/policy store/cloud",
		"decides from policies that it is given, so it reads no store"},
	{"api/authz/reference", "",
		"AWS's list of actions, resource types and condition keys: data only"},
	{"api/diskkey", "api/authz api/service store store/cloud",
		"the KMS keys of volumes and snapshots, for EC2 and the EBS direct APIs"},
	{"api/ec2/permission", "api/authz api/authz/reference api/diskkey api/ec2/action api/ec2/wire api/query store " +
		"store/cloud",
		"finds the ARNs and condition keys of EC2's resources; it knows no action's handler"},
	{"api/iam/directory", "api/authz api/policy api/service store store/cloud store/iam",
		"loads principals' policies for every service, and serves no action"},
	{"api/iam/iamtest", "api/sigv4/sigv4test roles/config roles/sim store store/iam store/storetest",
		"a simulated cloud with clients, for tests of permissions"},
	{"api/iam/policydoc", "api/authz/reference api/policy",
		"validates new policies, wherever they are stored"},
	{"api/iam/simulator", "api/authz api/iam/policydoc api/iam/wire api/policy api/query store/cloud store/iam",
		"answers policy simulations through the real evaluator"},
	{"api/kms", "api/authz api/policy api/query api/service store store/cloud store/kms api/iam/policydoc",
		"KMS's actions over its own tables"},
	{"api/sts/oidc", "store/cloud",
		"verifies an identity provider's tokens; it knows no account"},
	{"api/sts/token", "api/iam/directory api/sigv4 store store/cloud",
		"seals and opens temporary credentials"},
	{"store/kms", "store store/cloud store/deletion",
		"KMS's tables and ciphertexts, as a module of the store"},
	{"api/console", "api/console/address api/console/bucket api/console/iam api/console/image api/console/instance " +
		"api/console/keypair api/console/login api/console/operator api/console/page " +
		"api/console/parameter api/console/quota api/console/reservation api/console/securitygroup " +
		"api/console/session api/console/snapshot api/console/spot api/console/static " +
		"api/console/stream api/console/tag api/console/usage api/console/volume api/console/vpc " +
		"api/query net/guard store/cloud",
		"joins the packages of pages, and has none itself"},
	{"api/console/address", "api/console/nic api/console/page api/console/tag api/console/ui api/ec2/wire " +
		"api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/bucket", "api/console/page api/console/ui api/policy store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/consoletest", "api/admin api/iam/iamtest roles/config roles/sim store/cloud",
		"a simulated cloud with a browser, for tests of pages"},
	{"api/console/iam", "api/console/iam/group api/console/iam/policy api/console/iam/role api/console/iam/user " +
		"api/console/page",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/iam/entity", "api/authz api/console/page api/console/ui api/iam/wire api/query store/cloud",
		"what the pages of users, groups and roles share"},
	{"api/console/iam/group", "api/console/iam/entity api/console/page api/console/ui store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/iam/policy", "api/console/iam/entity api/console/page api/console/ui api/iam/policydoc " +
		"api/iam/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/iam/role", "api/console/iam/entity api/console/page api/console/ui api/iam/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/iam/user", "api/console/iam/entity api/console/page api/console/ui api/iam/wire api/query " +
		"store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/image", "api/console/lookup api/console/page api/console/sharing api/console/tag api/console/ui " +
		"api/ec2/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/instance", "api/console/lookup api/console/page api/console/tag api/console/ui " +
		"api/ec2/instance/summary api/ec2/wire api/query store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/keypair", "api/console/page api/console/tag api/console/ui api/ec2/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/login", "api/console/page api/console/session api/console/ui net/guard store store/audit " +
		"store/cloud store/console store/iam",
		"checks passwords, codes and keys before there is a caller, so it reads the store"},
	{"api/console/lookup", "api/console/page api/console/tag api/console/ui api/ec2/wire api/iam/wire api/query",
		"Describe calls and form fields that several packages of pages share"},
	{"api/console/nic", "api/console/page api/console/ui api/ec2/wire api/query",
		"names network interfaces for several packages of pages"},
	{"api/console/operator", "api/admin api/console/page api/console/ui store/audit store/cloud store/sla",
		"operators' pages: they call the admin API, and never read the store"},
	{"api/console/page", "api/authz api/console/ui api/query api/sigv4 store/cloud",
		"what pages are built on: it reaches the APIs only through their HTTP handler"},
	{"api/console/parameter", "api/console/page api/console/textfield api/console/ui",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/quota", "api/console/page api/console/ui api/iam/wire api/quotas store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/reservation", "api/console/lookup api/console/page api/console/tag api/console/ui api/ec2/wire " +
		"api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/securitygroup", "api/console/nic api/console/page api/console/tag api/console/ui api/ec2/wire " +
		"api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/session", "api/console/page api/console/ui api/iam/directory api/sts/token net/guard store " +
		"store/cloud store/console store/iam",
		"issues the credentials that pages use, so it reads the store"},
	{"api/console/sharing", "api/console/page api/console/ui",
		"the forms that share images and snapshots"},
	{"api/console/snapshot", "api/console/lookup api/console/page api/console/sharing api/console/tag " +
		"api/console/ui api/ec2/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/spot", "api/console/lookup api/console/page api/console/tag api/console/ui api/ec2/wire " +
		"api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/static", "",
		"files only"},
	{"api/console/stream", "api/connect api/console/page api/console/ui api/ec2/wire api/query net/guard " +
		"store/cloud",
		"WebSockets to guests, which api/connect authorizes and relays"},
	{"api/console/tag", "api/console/page api/console/textfield api/console/ui api/ec2/wire api/query",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/textfield", "api/console/page api/console/ui",
		"keeps stored text that a form does not change"},
	{"api/console/ui", "api/console/static store/cloud",
		"components and their templates: it knows no API"},
	{"api/console/usage", "api/console/page api/console/ui",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/volume", "api/console/lookup api/console/page api/console/tag api/console/ui api/ec2/wire " +
		"api/query store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/console/vpc", "api/console/lookup api/console/nic api/console/page api/console/tag api/console/ui " +
		"api/ec2/wire api/query store/cloud",
		"pages of the console: they call the public APIs, and never read the store"},
	{"api/ec2/instance/summary", "api/ec2/wire api/query",
		"what a list shows of an instance, for the API and for the console"},
	{"store/deletion", "store store/cloud store/sqlite",
		"the gate of all background work that destroys data; it knows none of that work"},
	{"store/authority", "",
		"the files of the CAs, for front ends and for restores"},
	{"store/console", "store",
		"the console's sessions, as a module of the store"},
	{"roles/frontend/database", "api/admin roles/config store store/backup store/dbcopy store/object store/postgres " +
		"store/schema store/sqldb store/sqlite store/identity",
		"moves a cloud between the engines, and opens either for backups and checks"},
	{"roles/frontend/lead", "api/admin api/query net/guard roles/config roles/frontend roles/loop roles/peer roles/plan " +
		"store/postgres net/stale store/object/remote",
		"runs a front end for one term at a time, and forwards to the leader in between"},
	{"roles/frontend/member", "roles/config roles/peer store store/backup store/postgres store/authority",
		"what a front end needs in order to join others: keys, authorities and settings"},
	{"roles/frontend/redundancy", "api/admin store/block store/cloud store/place store/postgres",
		"turns facts about a cloud into findings; it reads nothing itself"},
	{"store/dbcopy", "store store/object store/postgres store/schema store/sqldb store/sqlite",
		"copies both databases between the engines"},
	{"store/storetest", "store store/postgres store/postgres/pgtest store/schema store/sqldb store/sqlite",
		"opens a store on the engine that a test run selects"},
	{"store/postgres", "store/sqldb",
		"connections, terms and the leader row: it knows no table of the cloud"},
	{"store/postgres/pgtest", "scripts/tier store/postgres",
		"a private PostgreSQL server, for tests"},
	{"store/sqldb", "",
		"the interface of both SQL engines: it knows neither"},
	{"api/policy", "",
		"parses and evaluates policies; each service supplies the request's context"},
	{"api/ssm", "api/ec2/wire api/query api/service store store/cloud store/ssm api/authz",
		"Parameter Store's actions over its own tables"},
	{"api/quotas", "api/query store store/cloud api/service api/authz",
		"tells what the store has of limits"},
	{"api/connect", "api/authz api/query api/service hyper/attach net/guard store store/audit store/cloud",
		"authorizes and relays streams; the route to a guest is given to it"},
	{"api/cost", "api/query store store/cloud store/usage api/service api/authz",
		"tells what the store has of usage"},
	{"api/ebs", "api/query store store/block store/cloud api/service api/authz api/diskkey",
		"EBS's direct APIs: what snapshots consist of is given to it"},
	{"api/s3", "api/query api/sigv4 store/cloud store/object api/service store api/policy api/authz store/deletion",
		"S3's protocol over objects; of the cloud it is told who asks and what they may have"},
	{"api/throttle", "api/query store/cloud",
		"counts calls: it knows EC2's names of them, and asks for what an account may"},
	{"api/imds", "store/cloud",
		"answers guests on their host, where there is no store"},
	{"api/admin", "store store/audit store/cloud store/place store/usage store/ssm store/sla api/iam/policydoc " +
		"api/policy store/iam store/kms store/console store/deletion store/authority",
		"what an operator asks for, beside EC2's API and not above it"},
	{"roles/loop", "",
		"when to look again; it does not know at what"},
	{"roles/config", "store/cloud store/place roles/node/lend",
		"what a person can set, without what makes it true: the command line links no host"},
	{"roles/plan", "hyper net/fabric store/cloud",
		"the one translator of rows to machines: pure, and on both sides of the wire"},
	{"roles/frontend/control", "hyper roles/loop roles/plan store store/cloud store/deletion",
		"steps rows by what hosts report; it calls nobody"},
	{"roles/frontend/deliver", "roles/loop roles/plan store store/cloud",
		"sends hosts their plans by a way that it is given"},
	{"roles/frontend/flowlog", "net/fabric roles/plan store store/cloud",
		"writes what hosts tell of traffic into files; it calls nobody"},
	{"roles/frontend/rescue", "roles/loop roles/plan store store/cloud store/place",
		"gives up lost nodes and places what they had"},
	{"roles/peer", "net/guard roles/loop net/stale store/authority",
		"trust and calls between hosts, whatever they say to each other"},
	{"roles/peer/peertest", "",
		"hosts that trust each other, for tests"},
	{"roles/peer/gossip", "net/guard roles/loop roles/peer",
		"who is there: it needs to know who is who"},
	{"roles/peer/guest", "roles/peer roles/plan store/cloud",
		"carries consoles and samples between hosts; it knows no driver"},
	{"roles/peer/volume", "hyper net/guard roles/peer store/block store/block/fence store/cloud",
		"calls of volume servers, by which hosts reach them"},
	{"roles/frontend/storage", "hyper roles/loop roles/peer/volume store store/block store/cloud store/place store/audit " +
		"store/object store/deletion store/identity",
		"has volume servers do what rows say, by a way that it is given"},
	{"roles/frontend/transfer", "roles/loop store store/cloud store/object",
		"does what rows say of objects and disks, by ways that it is given"},
	{"roles/frontend/localdisk", "hyper hyper/disk roles/node roles/peer roles/peer/volume store store/block store/cloud",
		"moves node-local volumes to a volume server, over connections that it is given"},
	{"roles/frontend/orphan", "api/admin roles/peer roles/peer/volume store store/backup store/block store/cloud store/content " +
		"store/object store/kms roles/frontend/storage store/ssm",
		"lists, adopts and removes data that the store has no record of"},
	{"roles/frontend/recovery", "api/admin store store/backup store/cloud store/datakey store/kms store/object",
		"copies one bucket or volume from an unpacked backup into a running cloud"},
	{"roles/command/catalog", "store/cloud",
		"finds and downloads vendors' images; the command line imports them"},
	{"roles/node/lend", "store/cloud",
		"decides when a workstation is open, from its windows and its owner's activity"},
	{"roles/replay", "api/ec2/action api/ec2/instance api/ec2/spot api/ec2/wire api/query hyper roles/frontend/control " +
		"roles/plan roles/frontend/rescue roles/replay/trace store store/backup store/cloud store/place store/schema store/usage " +
		"store/deletion",
		"drives the front end's own launch and control code in virtual time"},
	{"roles/replay/report", "roles/replay",
		"draws the results of replays"},
	{"roles/replay/trace", "hyper/disk store/sqlite",
		"reads, writes and generates traces; it knows no cloud"},
	{"roles/cluster", "net/guard roles/peer roles/plan roles/peer/volume",
		"a zone's head hands on what it need not read"},
	{"roles/node", "hyper net/fabric roles/loop roles/plan store/cloud roles/node/lend",
		"makes its host what the plan says, by drivers that it is given: no libvirt, no Linux, no store"},
	{"roles/frontend", "api/admin api/ebs api/ec2 api/ec2/action api/query api/quotas api/s3 api/sigv4 api/sts " +
		"api/throttle net/guard roles/config roles/frontend/control roles/frontend/deliver roles/frontend/flowlog roles/peer/gossip " +
		"roles/peer/guest roles/loop roles/peer roles/plan roles/frontend/rescue roles/frontend/storage roles/frontend/transfer " +
		"roles/peer/volume store store/backup store/block store/cloud store/object store/object/remote " +
		"store/place api/cost net/fabric store/audit store/usage api/iam api/service " +
		"roles/command/catalog roles/frontend/localdisk roles/frontend/orphan store/content store/schema api/policy api/ssm store/sla " +
		"api/authz api/diskkey api/iam/directory api/kms api/sts/token store/iam store/kms store/ssm " +
		"api/connect api/console api/console/instance api/console/login api/console/session " +
		"api/console/stream roles/frontend/database roles/frontend/member roles/frontend/redundancy store/postgres net/stale store/deletion " +
		"store/authority store/identity roles/frontend/recovery",
		"the API and the loops over one store; hosts are peers to it"},
	{"roles/host", "api/admin api/imds hyper hyper/disk hyper/libvirt hyper/sim net/fabric net/link net/linux " +
		"net/mesh net/sim roles/cluster roles/config roles/frontend roles/peer/gossip roles/loop roles/node " +
		"roles/peer roles/plan roles/peer/volume store/backup store/block store/cloud net/firewall " +
		"roles/command/deploy roles/frontend/localdisk roles/frontend/orphan store store/content store/object store/object/remote " +
		"roles/node/lend roles/peer/guest roles/frontend/database roles/frontend/lead roles/frontend/member store/postgres net/stale store/identity " +
		"api/s3 store/schema",
		"assembles a host of roles, drivers and networks: the one place that picks between real and simulated"},
	{"roles/sim", "api/admin hyper hyper/sim net/fabric roles/cluster roles/config roles/frontend/deliver roles/frontend " +
		"roles/node roles/plan roles/frontend/rescue roles/peer/volume store store/cloud api/sigv4/sigv4test " +
		"roles/frontend/localdisk store/schema roles/node/lend store/block store/block/fence roles/frontend/database roles/frontend/lead " +
		"store/postgres",
		"a cloud in one process that needs no host: it must not link libvirt or Linux' network"},
	{"roles", "roles/config roles/host roles/sim roles/frontend/database",
		"picks what this process plays"},
	{"roles/command/deploy", "api/admin store/cloud roles/config",
		"does what an operator would, by ssh and the administrators' API"},
	{"roles/command/pxe", "api/admin net/boot roles/command/deploy",
		"the same for machines without a system"},
	{"roles/command", "api/admin roles/config roles/command/deploy roles/command/pxe store/cloud store/usage store/backup " +
		"roles/command/catalog roles/node/lend roles/replay roles/replay/report roles/replay/trace store/place store/sla " +
		"store/audit roles/frontend/member store store/postgres net/guard",
		"the command line asks a running process; what runs is handed to it"},
	{".", "roles roles/command roles/host",
		"the only place that knows both"},
}

// leaves may be imported by every package: whoever measures or tells the time
// is handed a clock, whoever has an effect on the host marks it (crash), and
// whoever keeps a file keeps it whole. Whoever leaves out what is wrong says so (trouble), and
// whoever counts does so in one place (metric). Operators' files have one reader (textfile), and tenants' text is
// escaped in one place (inert). Drivers, nodes and the API share the ports and errors of live consoles (attach).
var leaves = []string{"store/clock", "store/crash", "store/file", "store/inert", "store/metric", "store/textfile",
	"store/marker", "store/trouble", "hyper/attach", "net/sockbuf"}

const module = "eucad/"

// sources calls f with every Go file of ours that is not in scripts, nor what a test is given.
func sources(t *testing.T, f func(root fs.FS, name string)) {
	t.Helper()
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (name == "scripts" || name == "build" || d.Name() == "testdata" ||
			strings.HasPrefix(name, ".") && name != ".") {
			return fs.SkipDir
		}
		if path.Ext(name) == ".go" {
			f(root, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// importsOf returns what the packages of the product import of ours, sorted.
func importsOf(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	sources(t, func(root fs.FS, name string) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		src, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, src, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		pkg := path.Dir(name)
		found[pkg] = append(found[pkg], "")
		for _, spec := range f.Imports {
			imp, _ := strconv.Unquote(spec.Path.Value)
			if imp, ours := strings.CutPrefix(imp, module); ours {
				found[pkg] = append(found[pkg], imp)
			}
		}
	})
	for pkg, list := range found {
		slices.Sort(list)
		found[pkg] = slices.Compact(list)[1:]
	}
	return found
}

// TestImports holds each package to its rule, and the rules to the packages:
// leave that nobody takes is taken back, so that the table tells how things are.
func TestImports(t *testing.T) {
	t.Parallel()
	found := importsOf(t)
	ruled := map[string]bool{}
	for _, r := range rules {
		ruled[r.pkg] = true
		may := strings.Fields(r.may)
		imports, ok := found[r.pkg]
		switch {
		case !ok:
			t.Errorf("%s has a rule and no Go files: take the rule out", r.pkg)
		case r.why == "":
			t.Errorf("%s has a rule without a reason", r.pkg)
		}
		for _, imp := range imports {
			if !slices.Contains(may, imp) && !slices.Contains(leaves, imp) {
				t.Errorf("%s imports %s. Its rule: %s", r.pkg, imp, r.why)
			}
		}
		for _, m := range may {
			if ok && !slices.Contains(imports, m) {
				t.Errorf("%s may import %s and does not: take it out of the rule", r.pkg, m)
			}
		}
	}
	for pkg := range found {
		if !ruled[pkg] && !slices.Contains(leaves, pkg) {
			t.Errorf("%s has no rule: say in layers_test.go what it may import, and why no more", pkg)
		}
	}
	for _, leaf := range leaves {
		for _, imp := range found[leaf] {
			if !slices.Contains(leaves, imp) {
				t.Errorf("%s may be imported by all, so it may not import %s", leaf, imp)
			}
		}
	}
}
