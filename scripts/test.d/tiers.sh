# shellcheck shell=bash disable=SC2154 # lib.sh sets build, and run.sh logs
# The tiers of scripts/test. Each has a row in the table, and a function tier_NAME.
#
# .ci/run names the tiers of CI. Long tiers run their tests in larger sizes, with a new seed.

# name | kind | set-up: need_NAME in needs.sh | Git pathspecs that --since and --due watch | content
tiers='
default   | always | unit libvirt eucad | . | Unit and API tests on SQLite, simulations, checks of the source, the model of stored bytes, two tests with real guests and the AWS CLI
lint      | short  | linters node | . | gofmt, vet, staticcheck, ShellCheck, tsc, ESLint, flake8, mypy, generated files
tools     | short  | unit clients postgres prometheus tofu eucad | . | The manual, OpenTofu, real clients, the command line, disk images, sweeps of faults, the cache of the console
recovery  | short  | unit postgres resolved eucad | main.go api hyper net roles store scripts/model scripts/resolver | Backups, restores, crashes and released formats, mostly with real processes
race      | short  | unit postgres cgo | main.go api hyper net roles store | Unit and API tests, including the front end, with the race detector
postgres  | short  | unit postgres pooler eucad | main.go api net/stale roles store scripts/model | Store and API suites on PostgreSQL, takeovers, linearizability
browser   | short  | unit browser glewlwyd | api roles/frontend/web scripts/browser | The web console in Chromium
smoke     | sample | all browser guests | . | Samples of guests, recovery, postgres and race, which are too costly for CI
guests    | short  | all tofu browser guests hosts | main.go hyper net roles store/block scripts/e2e scripts/image scripts/lab* scripts/package* | End-to-end tests with real guests and several hosts, crash points, the libvirt and network drivers
xen       | long   | guests hosts xen | hyper/libvirt hyper/hypertest roles/plan/machine.go scripts/xenlab scripts/lab.d/layouts/xen scripts/image/host | PV, PVH and HVM guests and the driver suite on an emulated Xen
stock     | long   | guests stock | hyper/libvirt hyper/pci net/firewall net/linux scripts/package* scripts/image/stock* scripts/image/trixie scripts/e2e/*stock* | An emulated Debian server with real KVM, AppArmor and firewalls; the libvirt of Debian 13
ha        | long   | ceph patroni tofu guests | roles/frontend/database roles/frontend/lead roles/frontend/member roles/frontend/redundancy roles/cluster store/sql/postgres store/block/fence scripts/lab.d/ha* scripts/lab.d/grow.sh roles/command/deploy/maintain* scripts/e2e/ha_* docs/install/high-availability.md docs/install/grow.md | Growth to three hosts with Patroni, Ceph and guests, and the loss of each
ceph      | long   | ceph guests | store/block roles/peer/volume scripts/lab.d/ceph | Volumes in a real Ceph cluster
clients   | long   | clients ansible cdk exim inventory plugin prometheus servers sops tofu eucad | api/*/wire/* api/protocol api/query api/service/empty api/sigv4 api/sns/email api/ssm api/tagging api/ec2/testdata/clients net/balancer/proxy roles/command/cdk store/object/remote scripts/genwire scripts/tofu docs/examples | Every OpenTofu resource type, the CDK, Ansible, Cloud Custodian, the SDK for Go, MinIO, nginx, Prometheus, sops
install   | long   | browser ansible installer tofu guests hosts | roles/command/catalog roles/command/deploy roles/command/hostcmd roles/command/pxe roles/host net/boot scripts/ansible scripts/image scripts/package* scripts/up docs/start/quick-start.md | Packages, Ansible and PXE installs, the quick start, a Debian guest with cloud-init
guides    | long   | dig guests hosts packs engines | docs/README.md docs/start docs/use docs/operate docs/research docs/examples scripts/manual/doctest scripts/up scripts/lab.d/cluster.sh | The tutorials and guides, in the order of the index, on one real trial cloud
site      | long   | guests hosts distros proxy selinux | net/linux roles/command/deploy roles/frontend/selfcheck roles/host roles/testguest scripts/image/trixie scripts/package* scripts/up store/base/distro *selinux* *diskless* | eucad selftest, shared and diskless hosts, proxies, Debian 13, SELinux, a stand-in for Enterprise Linux with rpm and dnf
slurm     | long   | guests slurm | roles/node/lend *slurm* | Real Slurm lends nodes, takes them back despite faults, and bursts into the cloud
workloads | long   | guests hosts browser tofu kubernetes workloads plugin | api/imds hyper/disk hyper/guestsetup hyper/libvirt roles/node roles/frontend/transfer scripts/image/debian* scripts/test.d/kubernetes.sh docs/*kubernetes* | Unchanged software in Debian guests, Kubernetes, imported machines, TPMs, site networks, hibernation, frozen snapshots
functions | long   | guests packs cdk tofu | api/lambda api/serviceguest hyper/control hyper/libvirt roles/supervisor scripts/image/pack* scripts/e2e/function* | Lambda functions in real guests: each runtime, faults, OpenTofu and the CDK
databases | long   | guests hosts packs engines cdk tofu | api/rds api/serviceguest store/module/rds roles/supervisor scripts/image/pack* scripts/e2e/database* | PostgreSQL and MySQL, alone and in real guests: restores, failovers under faults, OpenTofu and the CDK
long      | long   | clients pooler resolved browser glewlwyd tofu guests | api/cloudformation api/console/cache api/integration/growth api/query roles/frontend/control roles/frontend/deliver roles/replay roles/sim store/backup store/migrate store/module store/object store/sql store/traffic scripts/model | Longer random tests and simulations, the growth of costs, upgrades from each release, all APIs on PostgreSQL, tests that wait for minutes
soak      | long   | tofu browser guests hosts | hyper/libvirt net/linux roles/cluster roles/node store/base/crash scripts/e2e/crash* | The guests tier in full size, with six times as many crash points
slowrace  | long   | clients | hyper/disk net/linux net/nft api/console/integration roles/command roles/loop roles/replay roles/sim store/backup | The race detector on the network driver, disk images, backups, commands, the console, simulations, clients, bulk tests and packages without concurrency
fuzz      | long   |  | go.mod | Each parser fuzzed for half a minute; govulncheck
bench     | long   | browser minio plugin slurm tofu guests | scripts/bench *bench*_test.go | Each benchmark once, except those that need Xen, Ceph, moto, many hosts or a new installation
'

# These packages belong to a tier as a whole.
guest_packages=(./hyper/libvirt ./hyper/libvirt/libvirttest ./net/linux ./scripts/image)
postgres_packages=(./roles/frontend/{database,lead,member} ./store/{backup/dbcopy,sql/{capture,postgres},traffic})
tool_packages=(./scripts/{manual,tofu} ./api/integration/growth ./hyper/disk ./roles/command)
recovery_packages=(./scripts/model ./store/backup)

# The smoke tier runs these tests of recovery_packages: the released formats, and the main ways to restore.
recovery_sample=(ReleasedStateDirectories ReleasedBackups ReleasedFullBackup ReleasedDatabase StoredDataContract
	LogHasEveryRow Restore FullRestoreInPlace RestoreFromTheTargetsLog RestoreFromTheLogOfPostgres RestoreOneItem
	RewindHoldsAccounts)

# It also runs these packages of the tiers postgres and race. The race detector needs a build of its own, so its
# packages are those with much concurrency and few imports.
postgres_sample=(./roles/frontend/{lead,member} ./store/{sql/{capture,postgres},traffic})
race_sample=(./api/console/cache ./net/balancer/proxy ./roles/loop ./store/sql/sqlite)

# The tools tier runs these instead of the default tier. Clients spend their time in other programs. Sweeps repeat a
# fault at every step, or let hours of virtual time pass.
client_tests='.*AWSCLI|ForeignAWS|Clients|.*Boto3|Botocore'
sweep_tests='Denials|Kills|TransientFailures|DamagedRows|UsageAddsUp|BrokenVersionReplacesNothing'
sweep_tests+='|PausedEndOfCapacityBlock|InstancesEndWithTheirBlock|FleetRequestRunsBetweenItsDates'
sweep_tests+='|EndlessChainsThroughServicesStop|FailuresOfProviders|QueuePollingStopsAndResumes|RotationOfSecrets'
tool_tests="$client_tests|$sweep_tests"

tier_default() {
	local list
	mapfile -t list < <(packages_except "${guest_packages[@]}" "${postgres_packages[@]}" "${tool_packages[@]}" \
		"${recovery_packages[@]}" ./scripts/{browser,e2e})
	timed "running the tests without guests" go_test unit -p 3 -skip "^Test($tool_tests|MacOS)\$" "${list[@]}"
	timed "comparing stored bytes with a model" go_test model -run '^TestBytes$' ./scripts/model
	if [ -n "$limitation" ]; then
		leave_out "the tests with real guests (scripts/e2e)"
	else
		timed "running real guests" guest_test e2e ./scripts/e2e
	fi
}

tier_lint() {
	timed "linting Go" lint_go
	timed "type-checking for macOS" go_test macos -run '^TestMacOS$' ./scripts/check
	if has shellcheck; then timed "linting shell scripts" lint_shell; fi
	if has flake8 && has mypy; then timed "linting Python" lint_python; fi
	if has_node; then timed "linting JavaScript" lint_scripts; fi
	timed "checking generated files" generated
}

tier_tools() {
	local list
	mapfile -t list < <(packages_with "Test($tool_tests)")
	PATH+=:$build/prometheus/usr/bin
	timed "testing commands and the manual" go_test tools -p 3 "${tool_packages[@]}"
	timed "running real clients and sweeps" go_test clients -p 3 -run "^Test($tool_tests)\$" "${list[@]}"
	(cd scripts/genwire && timed "testing the generator of wire types" go_test genwire .) # a module of its own
}

tier_recovery() {
	timed "testing backups and restores" go_test recovery -skip '^TestBytes$' "${recovery_packages[@]}"
	timed "testing the services' restores" run_required recovery
}

# These take minutes each under the race detector, which only slowrace gives them.
slow_race_packages=(./api/integration/application
	./api/console/integration ./hyper/disk ./net/{linux,nft} ./roles/{command,replay,sim/simtest}
	./store/{backup,schema})

# These make many or large calls, one after the other. Only slowrace repeats them and the clients with the race detector.
bulk_tests="$sweep_tests|ManyRules|DenialMatrix|DecideAgreesWithOracle|RandomRequests|Types"
slow_race_tests="Test($client_tests|$bulk_tests)"

# The walk of growth sends one call at a time, and the race detector would distort its counts of allocations.
race_packages() {
	packages_except ./hyper/libvirt{,/libvirttest} ./api/integration/growth "${slow_race_packages[@]}" |
		grep -v '^./scripts'
}

# concurrent_packages prints those whose code or tests have a goroutine, a channel, a lock, a server or a test helper.
concurrent_packages() {
	local imports='sync|sync/atomic|testing/synctest|net/http/httptest|eucad/roles/sim|eucad/.*test'
	git grep --untracked -lE "^\s*go \S|\.Go\(|\bchan\b|\"($imports)\"" -- '*.go' | sed 's|^|./|; s|/[^/]*$||'
}

tier_race() {
	local list
	mapfile -t list < <(race_packages | grep -xFf <(concurrent_packages))
	race_test -skip "${list[@]}"
}

tier_slowrace() {
	local sequential others
	mapfile -t sequential < <(race_packages | grep -vxFf <(concurrent_packages))
	mapfile -t others < <(packages_with "$slow_race_tests")
	export EUCAD_TIER=race # in their short size
	race_test -skip "${slow_race_packages[@]}" "${sequential[@]}"
	race_test -run "${others[@]}"
}

# race_test FLAG PACKAGE… runs the packages' tests without the slow ones (-skip), or only those (-run).
race_test() {
	local flag=$1 list synctest virtual real
	shift
	has gcc || return 0
	# SQLite, translated to Go, is six times slower under the race detector, and we call it under locks.
	local race=(-race '-gcflags=modernc.org/...=-dwarf=false -race=false' -p 3)
	race+=("$flag" "^$slow_race_tests\$")
	mapfile -t list < <(go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' "$@")
	# Tests enter virtual time with testing/synctest, or with a helper package that imports it.
	synctest=$(git grep --untracked -l '"testing/synctest"' -- '*.go' ':!*_test.go' | sed 's|^|eucad/|; s|/[^/]*$||')
	synctest="[[ ](testing/synctest|${synctest//$'\n'/|})[] ]"
	mapfile -t virtual < <(printf '%s\n' "${list[@]}" | grep -E "$synctest" | cut -d ' ' -f 1)
	mapfile -t real < <(printf '%s\n' "${list[@]}" | grep -vE "$synctest" | cut -d ' ' -f 1)
	export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0
	timed "running the tests in real time" go_test "real$flag" "${race[@]}" "${real[@]}"
	# With several processors, timers in virtual time crash the race detector now and then: go.dev/issue/78156.
	timed "running the tests in virtual time" go_test "virtual$flag" "${race[@]}" -cpu 1 "${virtual[@]}"
}

tier_postgres() {
	local services
	mapfile -t services < <(printf '%s\n' ./api/{admin,delivery,s3} ./api/*/wire | sed '/ec2/d; s|/wire||')
	timed "testing the packages that use PostgreSQL" go_test own -p 3 "${postgres_packages[@]}"
	timed "testing clouds on PostgreSQL" run_required postgres "${postgres_packages[@]}"
	timed "losing each host in virtual time" go_test availability -run '^TestAvailabilitySeeds$' ./roles/sim/simtest
	export EUCAD_TEST_ENGINE=postgres
	# The long tier adds api/integration/application, the tests of clients and the bulk tests.
	timed "repeating the suites of the stores and APIs" go_test suites -p 3 -skip "^Test($client_tests|$bulk_tests)\$" \
		./store ./store/{object,schema} ./store/module/{ec2,logs,series,sqs} \
		./api/integration/{access,storage} "${services[@]}"
	timed "repeating EC2's recorded requests" go_test ec2 -run '^TestScripts$' ./api/ec2
}

tier_browser() { timed "testing the console in Chromium" guest_test browser ./scripts/browser; }

tier_guests() {
	# net/linux boots no guests and mostly waits, so a second package runs beside it.
	timed "testing the drivers and images" guest_test drivers -p 2 "${guest_packages[@]}"
	timed "running the end-to-end tests" run_required guests "${guest_packages[@]}"
}

tier_smoke() {
	local names
	timed "running a sample of the end-to-end tests" run_required smoke
	export EUCAD_TIER=postgres
	names=$(IFS='|' && echo "${recovery_sample[*]}")
	timed "testing a sample of restores" go_test recovery -run "^Test($names)\$" "${recovery_packages[@]}"
	timed "testing takeovers on PostgreSQL" go_test own -p 3 "${postgres_sample[@]}"
	EUCAD_TEST_ENGINE=postgres timed "repeating the schema's tests on PostgreSQL" go_test schema ./store/schema
	EUCAD_TIER=race race_test -skip "${race_sample[@]}"
}

tier_xen() { timed "testing on Xen" run_required xen; }
tier_stock() { timed "testing on stock servers" run_required stock; }
tier_ha() { timed "losing each of three hosts" run_required ha; }
tier_ceph() { timed "testing volumes in Ceph" run_required ceph; }
tier_install() { timed "testing installations" run_required install; }
tier_guides() { timed "following the manual" run_required guides; }
tier_site() { timed "sharing the hosts of a site" run_required site; }
tier_slurm() { timed "sharing nodes with Slurm" run_required slurm; }
tier_databases() { timed "running databases" run_required databases; }
tier_functions() { timed "running functions in real guests" run_required functions; }
tier_soak() { tier_guests; }

tier_bench() {
	PATH+=:$build/plugin/bin
	timed "running each benchmark once" benchmarks
}

tier_workloads() {
	PATH+=:$build/plugin/bin
	timed "running real workloads" run_required workloads
}

tier_clients() {
	PATH=$build/sops/bin:$PATH:$build/minio/bin
	PATH+=:$build/exim/usr/sbin:$build/prometheus/usr/bin:$build/plugin/bin
	timed "running the clients" run_required clients
	timed "comparing the wire types with the SDK for Go" scripts/genwire/conformance/test
}

tier_long() {
	local sized
	mapfile -t sized < <(git grep -lE 'tier\.(Full|Size)\b' -- '*_test.go' | sed 's|\(.*\)/.*|./\1|' | sort -u |
		grep -xFf <(packages_except "${guest_packages[@]}" ./scripts/{e2e,tofu}))
	timed "running the tests in full size" go_test full "${sized[@]}"
	timed "running the other long tests" run_required long "${sized[@]}"
	EUCAD_TIER=postgres EUCAD_TEST_ENGINE=postgres timed "repeating all APIs on PostgreSQL" go_test postgres \
		./api/... ./roles/frontend/{deliver,control,storage,transfer,rescue,integration}/...
}

tier_fuzz() {
	timed "fuzzing" fuzz
	timed "looking for known vulnerabilities" vulnerabilities
}

benchmarks() {
	unset GOGC GOMEMLIMIT
	git grep -l '^func Benchmark' -- '*_test.go' | sed 's|\(.*\)/.*|./\1|' | uniq |
		alone xargs -n 1 -P "$(nproc)" go test -v -timeout 60m -run '^$' -bench . -benchtime 1x >"$logs/bench.log" || {
		grep -A 20 -E '^(--- FAIL|panic|FAIL)' "$logs/bench.log" || tail -50 "$logs/bench.log"
		die "a benchmark failed"
	}
	skipped_benchmarks "$logs/bench.log" | sed 's/^/=== SKIP: /' >>"$logs/notes"
}

fuzz() {
	local package target status=0
	while read -r package target; do
		# By default, minimizing one large input takes the whole time.
		go_test "fuzz${package//[.\/]/-}-$target" -run '^$' -fuzz "^$target\$" -fuzztime "${EUCAD_FUZZ_TIME:-30s}" \
			-fuzzminimizetime 100x "$package" || status=$?
	done < <(fuzz_targets)
	return "$status"
}

packages_except() { go list ./... | sed 's/^eucad/./' | grep -vxFf <(printf '%s\n' "$@") | runnable_packages; }

# packages_with PATTERN prints the packages outside scripts that have a test of such a name.
packages_with() {
	git grep --untracked -lE "^func $1\(" -- '*_test.go' ':!scripts' | sed 's|^|./|; s|/[^/]*$||' | sort -u
}

# tier_field TIER COLUMN prints a cell of the table.
tier_field() { awk -F ' *[|] *' -v name="$1" -v column="$2" '$1 == name { print $column }' <<<"$tiers"; }
all_tiers() { awk 'NF { print $1 }' <<<"$tiers"; }
short_tiers() { awk '$3 == "short" { print $1 }' <<<"$tiers"; }
list_tiers() { awk -F ' *[|] *' 'NF { printf "%-9s %-7s %s\n", $1, $2, $5 }' <<<"$tiers"; }
