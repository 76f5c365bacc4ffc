# shellcheck shell=bash
# Chooses tiers and fuzz targets from the changes after the commit in $since, including those not yet committed.

since=''

# changed_files [PATHSPEC…] prints the changed files, with both names of a moved one.
changed_files() {
	git diff --name-only --no-renames "$since" -- "$@"
	git ls-files --others --exclude-standard -- "$@"
}

# changed_tiers prints the tiers whose watched paths or own tests have changed.
changed_tiers() {
	local name paths
	for name in $(all_tiers); do
		[ "$(tier_field "$name" 2)" != sample ] || continue
		mapfile -t paths < <(watched_paths "$name")
		if [[ -n $(changed_files "${paths[@]}") || $name == fuzz && -n $(fuzz_targets) ]]; then echo "$name"; fi
	done
}

# watched_paths TIER prints the paths in the table, and the files with tests that require the tier.
watched_paths() {
	tier_field "$1" 4 | tr ' ' '\n' | grep . || true
	git grep --untracked -liE "tier\.Require\(.*tier\.$1[,)]" -- '*_test.go' ':!scripts/check' || true
	[ "$(tier_field "$1" 2)" = long ] || printf '%s\n' go.mod go.sum scripts/{test,test.d,tier,lib.sh}
}

# fuzz_targets prints "PACKAGE TARGET" for all targets, or with $since for those of changed packages.
fuzz_targets() {
	local changed='' package target
	[ -z "$since" ] || changed=$(changed_files | sed -E 's#/(testdata/.*|[^/]*)$##')
	while read -r package target; do
		if [ -z "$since" ] || grep -qxF -e "$package" -e "${package%/integration}" <<<"$changed"; then
			echo "./$package $target"
		fi
	done < <(git grep --untracked -o '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go' | sed 's|/[^/]*:func||')
}
