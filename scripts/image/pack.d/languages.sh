# shellcheck shell=bash disable=SC2154,SC2034 # pack sets name, root and work, and reads version
# The packs of Python and Node.js. Guests mount them at /var/lang, and the file "runtime" has the pack's name.

# The CDK's handlers load these by name.
sdk_clients=(acm auto-scaling cloudformation cloudwatch cloudwatch-logs ec2 elastic-load-balancing-v2 eventbridge iam
	kms lambda route-53 s3 secrets-manager sfn sns sqs ssm sts)
sdk_libraries=(credential-providers lib-storage s3-request-presigner)

has_conda() {
	command -v micromamba >/dev/null
}

# debian_runtimes prints the names of the packs that this host's Debian can fill. The versions that are
# installed on the host may come from elsewhere, so they do not count.
debian_runtimes() {
	closure python3 nodejs postgresql | sed -En 's/^python3=(3\.[0-9]+).*/python\1/p; s/^nodejs=([0-9]+).*/nodejs\1.x/p
		s/^postgresql=([0-9]+).*/postgres\1/p' | sort -r
}

# from_conda SPEC... fills the pack from conda-forge.
from_conda() {
	micromamba create --quiet --yes --prefix "$root" --relocate-prefix /var/lang --no-pyc --always-copy \
		--override-channels --channel conda-forge "$@" >&2 || die "micromamba cannot install $*"
	jq '{Name: .name, Version: .version, License: .license, Source: "conda-forge"}' "$root"/conda-meta/*.json \
		>>"$work/packages"
	rm -rf "$root"/{conda-meta,include,man,share/{doc,info,man},lib/{cmake,pkgconfig,*.a}}
}

# from_debian PACKAGE... fills the pack with the /usr of the packages, and of their dependencies that base lacks.
from_debian() {
	local have all base
	have=$(debian_runtimes | xargs)
	[[ " $have " == *" $name "* ]] ||
		die "$name comes from conda-forge: install micromamba, or build one of this Debian's packs ($have)"
	all=$(closure "$@")
	base=$(closure "${base_packages[@]}")
	# shellcheck disable=SC2046 # one word for each package
	debian "$work/debian" $(LC_ALL=C comm -23 <(echo "$all") <(echo "$base"))
	mv "$work/debian/usr" "$root"
}

fill_python() {
	local python=(env "LD_LIBRARY_PATH=$root/lib/x86_64-linux-gnu" "$root/bin/$name" -IB)
	if has_conda; then
		from_conda "python=${name#python}" boto3 urllib3
	else
		from_debian python3 python3-boto3 python3-urllib3
		ln -s python3 "$root/bin/python"
	fi
	rm -rf "$root/lib/$name"/{config-*,ensurepip,idlelib,lib2to3,sitecustomize.py,test,tkinter,turtledemo}
	find "$root" -name __pycache__ -prune -exec rm -rf {} +
	# Guests cannot write these files, and need not compare them with their sources. Few functions run pip.
	find "$root/lib" -maxdepth 1 -type d -name 'python3*' -exec "${python[@]}" -m compileall -q -j 0 \
		--invalidation-mode unchecked-hash -x '/(pip|setuptools|tests?)/' {} + >&2
	version=$("${python[@]}" -c 'import boto3, platform; print(platform.python_version())')
	echo "$name" >"$root/runtime"
}

fill_nodejs() {
	local major=${name//[^0-9]/} path=$PATH
	if has_conda; then
		from_conda "nodejs=$major"
		path=$root/bin:$PATH # npm prefers the versions that support the Node.js that runs it
	else
		from_debian nodejs
		need npm
	fi
	version=$(jq -r 'select(.Name == "nodejs") | .Version | match("[0-9.]+").string' "$work/packages")
	mkdir "$work/sdk"
	PATH=$path npm install --prefix "$work/sdk" --loglevel error --ignore-scripts --no-audit --no-fund \
		--no-update-notifier "${sdk_clients[@]/#/@aws-sdk/client-}" "${sdk_libraries[@]/#/@aws-sdk/}" >&2
	jq '.packages | to_entries[] | select(.key | contains("node_modules/")) |
		{Name: (.key | sub(".*node_modules/"; "")), Version: .value.version, License: .value.license, Source: "npm"}' \
		"$work/sdk/package-lock.json" >>"$work/packages"
	rm "$work/sdk/node_modules/.package-lock.json"
	find "$work/sdk/node_modules" \( -name dist-types -o -name README.md \) -prune -exec rm -rf {} +
	mv "$work/sdk/node_modules" "$root"
	echo "$name" >"$root/runtime"
}
