# shellcheck shell=bash disable=SC2154 # lib.sh sets build, and run.sh logs
# The steps of scripts/test that examine the source.

staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
govulncheck=golang.org/x/vuln/cmd/govulncheck@v1.11.0

# lint_go has the default tier's compiler flags, so vet and staticcheck reuse what that has compiled.
lint_go() {
	local unformatted
	unformatted=$(git ls-files '*.go' | xargs gofmt -l)
	[ -z "$unformatted" ] || die "gofmt would change: $unformatted"
	go vet ./...
	GOGC=400 GOMEMLIMIT=off go run "$staticcheck" ./...
	go mod tidy -diff
}

lint_shell() {
	shellcheck -x scripts/{up,resolver,test,bench,lab,xenlab,package,vendor,screenshots} scripts/lab.d/{init,ceph,server} \
		scripts/package.d/container.sh store/base/distro/distro.sh scripts/image/kernel.sh \
		scripts/e2e/testdata/fresh-debian hyper/guestsetup/guest.sh \
		scripts/lab.d/{ha.sh,grow.sh,freeze.sh,slurm,ha/mounts,ha/step,ha/bin/*} scripts/test.d/{*.sh,exec} .ci/run \
		scripts/image/{tiny,debian,database-peers,host,stock,trixie,installer*} scripts/package.d/p* \
		roles/command/deploy/host.sh scripts/e2e/testdata/{,stock/}*.sh scripts/model/testdata/cdk.sh \
		roles/command/slurm/*.sh net/linux/testdata/boot-without-ipv6 docs/examples/*/*.sh \
		scripts/image/{pack,pack.d/*.sh,pack.d/init}
}

lint_python() {
	local files=(scripts/manual/doctest/*.py docs/examples/slurm/*.py scripts/e2e/testdata/slurm_policy.py
		api/lambda/worker/loaders/*.py roles/supervisor/agent/zygote.py scripts/e2e/testdata/functions/emulator/*.py)
	PATH=/usr/bin:$PATH # prefers the versions that the tier installs
	flake8 --max-line-length 120 "${files[@]}"
	mypy --strict --ignore-missing-imports --cache-dir "$build/mypy" "${files[@]}"
}

# lint_scripts type-checks and lints the console's own JavaScript. It is copied to where the checkers
# are, with declarations of types in place of the libraries.
lint_scripts() {
	local dir=$build/browser
	rm -rf "$dir/static"
	mkdir "$dir/static"
	cp api/console/static/*.js "$dir/static"
	cp -r scripts/browser/types "$dir/static/vendor"
	cp scripts/browser/{tsconfig.json,eslint.config.js} "$dir"
	(cd "$dir" && node_modules/.bin/tsc && node_modules/.bin/eslint --max-warnings 0 static/*.js eslint.config.js)
	lint_loaders "$dir"
}

# lint_loaders DIR does the same for the JavaScript that runs in functions.
lint_loaders() {
	rm -rf "$1/loaders"
	mkdir "$1/loaders"
	cp api/lambda/worker/loaders/*js "$1/loaders"
	echo '{"extends": "../tsconfig.json", "include": ["*"], "compilerOptions": {"lib": ["es2022"], "types": ["node"]}}' \
		>"$1/loaders/tsconfig.json"
	(cd "$1" && node_modules/.bin/tsc -p loaders && node_modules/.bin/eslint --max-warnings 0 loaders/*js)
}

generated() {
	local stale
	go generate ./...
	if [ -z "$limitation" ]; then scripts/vendor; else leave_out "scripts/vendor, which installs packages"; fi
	stale=$(git ls-files --modified --deleted --others --exclude-standard -- '*.gen.go' \
		docs/reference/{actions,commands,metrics,quotas,resource-types}.md api/console/static/{vendor.tar.zst,licenses})
	[ -z "$stale" ] || die "generated files are stale: run go generate ./... and scripts/vendor, and commit:" "$stale"
}

vulnerabilities() {
	local known
	if ! known=$(GOGC=100 GOMEMLIMIT=off go run "$govulncheck" ./... 2>&1); then
		grep 'fetching vulnerabilities' <<<"$known" || die "govulncheck says: $known"
		echo "=== SKIP: govulncheck: its database cannot be reached" >>"$logs/notes"
	fi
}
