# shellcheck shell=bash disable=SC2154 # lib.sh sets build, and run.sh logs
# The tiers of scripts/test. Each has a row in the table, and a function tier_NAME.
#
# CI runs the default tier and the short ones. Long tiers run their tests in larger sizes, with a new seed.

# name | kind | budget in CPU seconds | set-up: need_NAME below | paths whose change makes it due | content
tiers='
default  | always | 1500 | clients node resolved tofu eucad | . | Linters, generated files, unit and API tests on SQLite, simulations, the model of stored bytes, the manual, real clients, two tests with real guests
race     | short  | 900  | clients | main.go api hyper net roles store | Unit and API tests, including the front end, with the race detector
postgres | short  | 300  | clients pooler eucad | main.go api net/stale roles store scripts/model | Store and API suites on PostgreSQL, takeovers, linearizability
browser  | short  | 150  | browser glewlwyd | api/console scripts/browser | The web console in Chromium
guests   | short  | 1500 | tofu browser guests hosts | main.go hyper net roles store/block scripts/e2e scripts/image scripts/lab* scripts/package* | End-to-end tests with real guests and several hosts, crash points, the libvirt and network drivers
xen      | long   |      | guests hosts xen | . | PV, PVH and HVM guests and the driver suite on an emulated Xen
stock    | long   | 1700 | guests stock | . | An emulated Debian server with real KVM, AppArmor and firewalls; the libvirt of Debian 13
ha       | long   |      | ceph patroni tofu guests | . | The loss of each of three hosts with Patroni, Ceph and guests
ceph     | long   |      | ceph guests | . | Volumes in a real Ceph cluster
clients  | long   |      | clients ansible cdk prometheus servers sops tofu eucad | . | Every OpenTofu resource type, the CDK, Ansible, the SDK for Go, MinIO, nginx, Prometheus, sops
install  | long   |      | browser ansible installer tofu guests hosts | . | Packages, Ansible and PXE installs, the quick start, a Debian guest with cloud-init
workloads | long  |      | guests hosts browser tofu kubernetes workloads | . | Unchanged software in Debian guests, Kubernetes, imported machines, TPMs, site networks, hibernation, frozen snapshots
long     | long   |      | clients pooler resolved browser glewlwyd tofu guests | . | Longer random tests and simulations, upgrades from each release, all APIs on PostgreSQL, tests that wait for minutes
soak     | long   |      | browser guests hosts | . | The guests tier in full size, with six times as many crash points
slowrace | long   |      | clients | . | The race detector on the network driver, disk images, backups, simulations, clients, bulk tests and packages without concurrency
fuzz     | long   |      | | . | Each parser fuzzed for half a minute; govulncheck
bench    | long   |      | browser guests | . | Each benchmark once, except those that need Xen, Ceph or many hosts
'

# These packages belong to a tier as a whole.
guest_packages=(./hyper/libvirt ./hyper/libvirt/libvirttest ./net/linux ./scripts/image)
postgres_packages=(./roles/frontend/{database,lead,member} ./store/{backup/dbcopy,sql/postgres,traffic})

tier_default() {
	local list
	mapfile -t list < <(packages_except "${guest_packages[@]}" "${postgres_packages[@]}" ./scripts/{browser,e2e})
	timed "linting" lint
	timed "checking generated files" generated
	timed "running the tests without guests" go_test unit -p 3 "${list[@]}"
	(cd scripts/genwire && timed "testing the generator of wire types" go_test genwire .) # a module of its own
	timed "running real guests" guest_test e2e ./scripts/e2e
}

# These take minutes each under the race detector. CI runs them without it.
slow_race_packages=(./hyper/disk ./net/{linux,nft} ./roles/{replay,sim/simtest} ./store/backup)

# The default tier runs all of these tests, and only slowrace repeats them with the race detector. The first group
# spends its time in other programs. The second makes many or large calls, one after the other.
client_tests='.*AWSCLI|ForeignAWS|Clients|.*Boto3|Botocore'
bulk_tests='ManyRules|DenialMatrix|DecideAgreesWithOracle|Denials|TransientFailures'
slow_race_tests="Test($client_tests|$bulk_tests)"

race_packages() { packages_except ./hyper/libvirt{,/libvirttest} "${slow_race_packages[@]}" | grep -v '^./scripts'; }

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
	mapfile -t others < <(git grep --untracked -lE "^func $slow_race_tests\(" -- '*_test.go' ':!scripts' |
		sed 's|^|./|; s|/[^/]*$||' | sort -u)
	export EUCAD_TIER=race # in their short size
	race_test -skip "${slow_race_packages[@]}" "${sequential[@]}"
	race_test -run "${others[@]}"
}

# race_test FLAG PACKAGE… runs the packages' tests without the slow ones (-skip), or only those (-run).
race_test() {
	local flag=$1 list synctest virtual real
	shift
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
	mapfile -t services < <(printf '%s\n' ./api/{admin,delivery,s3,service} ./api/*/wire | sed '/ec2/d; s|/wire||')
	timed "testing the packages that use PostgreSQL" go_test own -p 3 "${postgres_packages[@]}"
	timed "testing clouds on PostgreSQL" run_required postgres "${postgres_packages[@]}"
	export EUCAD_TEST_ENGINE=postgres
	# The long tier adds the tests of clients.
	timed "repeating the suites of the stores and APIs" go_test suites -p 3 -skip "^Test($client_tests)\$" \
		./store ./store/{object,schema} ./store/module/{ec2,logs,series,sqs} \
		./api/integration/... "${services[@]}"
	timed "repeating EC2's recorded requests" go_test ec2 -run '^TestScripts$' ./api/ec2
}

tier_browser() { timed "testing the console in Chromium" guest_test browser ./scripts/browser; }

tier_guests() {
	# net/linux boots no guests and mostly waits, so a second package runs beside it.
	timed "testing the drivers and images" guest_test drivers -p 2 "${guest_packages[@]}"
	timed "running the end-to-end tests" run_required guests "${guest_packages[@]}"
}

tier_xen() { timed "testing on Xen" run_required xen; }
tier_stock() { timed "testing on stock servers" run_required stock; }
tier_ha() { timed "losing each of three hosts" run_required ha; }
tier_ceph() { timed "testing volumes in Ceph" run_required ceph; }
tier_install() { timed "testing installations" run_required install; }
tier_workloads() { timed "running real workloads" run_required workloads; }
tier_soak() { tier_guests; }
tier_bench() { timed "running each benchmark once" benchmarks; }

tier_clients() {
	PATH=$build/sops/bin:$PATH:$build/minio/bin
	PATH+=:$build/prometheus/usr/bin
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
	local file target status=0
	while IFS=: read -r file target; do
		target=${target#func }
		# By default, minimizing one large input takes the whole time.
		go_test "${file//\//-}-$target" -run '^$' -fuzz "^$target\$" -fuzztime "${EUCAD_FUZZ_TIME:-30s}" \
			-fuzzminimizetime 100x "./${file%/*}" || status=$?
	done < <(git grep -o 'func Fuzz[A-Za-z0-9]*' -- '*_test.go')
	return "$status"
}

need_eucad() { go build -ldflags '-s -w' -o "$EUCAD_BINARY" .; }
need_node() { install_node_modules; }
need_browser() { browser_packages; }
need_clients() { install_javascript_sdk; }
need_cdk() { install_cdk; }
need_tofu() { install_opentofu || step "cannot install OpenTofu, so its tests will be skipped"; }
need_pooler() { packages pgbouncer; }
need_ansible() { packages ansible; }
need_installer() { packages rpm skopeo umoci podman jq debian-installer-12-netboot-amd64; }
need_ceph() { packages ceph-mon ceph-mgr ceph-osd ceph-common qemu-block-extra; }
need_patroni() { packages etcd-server patroni python3-etcd ssl-cert keepalived radosgw e2fsprogs procps; }
need_xen() { scripts/xenlab build >/dev/null; }
need_stock() { scripts/image/stock >/dev/null; }

need_workloads() {
	packages osslsigncode xorriso
}

need_hosts() {
	scripts/image/host >/dev/null &
	scripts/package --quick "$logs/package" >/dev/null # compiles the packager
	wait $!
}

# need_prometheus only unpacks the package, because installing it would start a server.
need_prometheus() {
	[ -x "$build/prometheus/usr/bin/prometheus" ] ||
		(mkdir -p "$build/prometheus" && cd "$build/prometheus" && apt-get download -qq prometheus &&
			dpkg -x prometheus_*.deb . && rm prometheus_*.deb) ||
		step "cannot download Prometheus, so its test will be skipped"
}

# need_resolved only unpacks systemd-resolved, because installing it would replace /etc/resolv.conf.
need_resolved() {
	packages dbus-daemon dnsmasq-base
	[ -x "$build/resolved/usr/bin/resolvectl" ] ||
		(mkdir -p "$build/resolved" && cd "$build/resolved" && apt-get download -qq systemd-resolved libsystemd-shared &&
			printf '%s\n' ./*.deb | xargs -I{} dpkg -x {} . && rm ./*.deb) ||
		step "cannot download systemd-resolved, so its test will be skipped"
}

# need_glewlwyd unpacks an OpenID Connect provider with its own libraries, because installing it would start a server.
# Its web pages are copied, because it serves no symbolic links.
need_glewlwyd() {
	local dir=$build/glewlwyd
	packages sqlite3 libcbor0.8 libconfig9 libcurl3-gnutls libjansson4 libmicrohttpd12 libpq5
	[ -d "$dir" ] ||
		(mkdir -p "$dir.new" && cd "$dir.new" &&
			apt-get download -qq glewlwyd{,-common} lib{hoel1.4,iddawc1.1,mariadb3,oath0,orcania2.3} \
				lib{rhonabwy1.1,ulfius2.7,yder2.0} libjs-{bootstrap4,jquery,popper.js} fonts-fork-awesome &&
			printf '%s\n' ./*.deb | xargs -I{} dpkg -x {} . && rm ./*.deb &&
			ln -sf ../templates/config.json usr/share/glewlwyd/webapp/config.json &&
			cp -rL usr/share/glewlwyd/webapp usr/webapp && mv "$dir.new" "$dir") ||
		step "cannot download Glewlwyd, so the test of single sign-on will be skipped"
}

# need_sops compiles sops if micromamba cannot install it, which takes some minutes.
need_sops() {
	local version=3.13.1
	[ -x "$build/sops/bin/sops" ] ||
		micromamba create -qy -p "$build/sops" -c conda-forge "go-sops=$version" &>/dev/null ||
		GOBIN=$build/sops/bin go install "github.com/getsops/sops/v3/cmd/sops@v$version" ||
		step "cannot install sops, so its test will be skipped"
}

need_servers() {
	packages nginx-light nghttp2-client python3-grpcio
	[ -x "$build/minio/bin/minio" ] || micromamba create -qy -p "$build/minio" -c conda-forge minio-server >/dev/null ||
		step "cannot install MinIO, so its test will be skipped"
}

# need_guests also compiles the tests, so that no guest boots beside the compiler.
need_guests() {
	need_eucad
	go list -test -export "${guest_packages[@]}" ./scripts/e2e >/dev/null
	scripts/image/tiny --build "$build/image" "$build/tiny.qcow2"
	scripts/image/tiny --build "$build/image" --kernel "$build/tiny"
}

packages_except() { go list ./... | sed 's/^eucad/./' | grep -vxFf <(printf '%s\n' "$@"); }

# tier_field TIER COLUMN prints a cell of the table.
tier_field() { awk -F ' *[|] *' -v name="$1" -v column="$2" '$1 == name { print $column }' <<<"$tiers"; }
all_tiers() { awk 'NF { print $1 }' <<<"$tiers"; }
short_tiers() { awk '$3 == "short" { print $1 }' <<<"$tiers"; }
list_tiers() { awk -F ' *[|] *' 'NF { printf "%-9s %-7s %s\n", $1, $2, $6 }' <<<"$tiers"; }
