# shellcheck shell=bash disable=SC2154,SC2034 # pack sets here, root and work, and reads members and version
# The pack base: the kernel, its ramdisk, and the root file system of every service guest.

base_packages=(bash ca-certificates coreutils curl e2fsprogs findutils grep gzip libc-bin libstdc++6 locales mawk
	netbase sed tar tzdata)

# Those that they depend on come by themselves. Project quotas limit /tmp.
base_modules=(virtio_pci virtio_blk virtio_console virtio_net virtio_rng erofs isofs quota_v2)

fill_base() {
	local image list
	image=$(apt-cache depends linux-image-cloud-amd64 2>/dev/null | sed -n 's/ *Depends: \(linux-image-.*\)/\1/p')
	[[ -n $image ]] || die "apt cannot find linux-image-cloud-amd64: run apt-get update, on Debian 12 or 13"
	list=$(versions "$image" busybox-static)
	version=$(sed -n '1s/.*=\([0-9.]*\).*/\1/p' <<<"$list")
	# shellcheck disable=SC2086 # one word for each package
	debian "$work/boot" $list
	cp "$work/boot/boot/vmlinuz-${image#linux-image-}" "$work/kernel"
	base_ramdisk "${image#linux-image-}" >"$work/initrd"
	members+=(kernel initrd)

	list=$(closure "${base_packages[@]}")
	# shellcheck disable=SC2086
	debian "$root" $list
	cp -a "$work/boot/usr/share/doc/." "$root/usr/share/doc" # their licenses
	base_configure
}

# base_ramdisk KVER prints the ramdisk. It is not compressed, which is quicker for an emulated guest.
base_ramdisk() {
	local dir=$work/ramdisk from=$work/boot file n=10
	mkdir -p "$dir"/{bin,dev,modules,root,sys}
	cp "$from/bin/busybox" "$dir/bin"
	install -m 0755 "$here/pack.d/init" "$dir/init"
	depmod -b "$from" "$1"
	modprobe -C /dev/null -d "$from" -S "$1" --show-depends -a "${base_modules[@]}" |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r file; do
		copy_module "$file" "$dir/modules/$((n++))-${file##*/}"
	done
	(cd "$dir" && find . | LC_ALL=C sort | "$from/bin/busybox" cpio -o -H newc -R 0:0 2>/dev/null)
}

# base_configure does the work of the packages' installation scripts. The supervisor writes the files in /run.
base_configure() {
	local link
	mkdir -p "$root"/{dev,etc/pki/tls/certs,etc/ssl/certs,mnt,opt,proc,run,sys,tmp,usr/lib/locale,var/{lang,runtime,task}}
	I18NPATH=$root/usr/share/i18n localedef --no-archive -i en_US -f UTF-8 "$root/usr/lib/locale/en_US.utf8"
	awk 1 "$root"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/public.crt"
	rm -rf "$root"/usr/share/{ca-certificates,i18n}
	printf '%s\n' root:x:0: sbx_users:x:990: >"$root/etc/group"
	printf '%s\n' 'passwd: files' 'group: files' 'hosts: files dns' >"$root/etc/nsswitch.conf"
	# ES modules ignore NODE_PATH, but search the node_modules of /var and /. Debian's Node.js needs /usr/share/nodejs.
	for link in usr/bin/sh=bash usr/bin/awk=mawk etc/localtime=/usr/share/zoneinfo/UTC etc/mtab=/proc/mounts \
		etc/{hosts=/run/hosts,passwd=/run/passwd,resolv.conf=/run/resolv.conf} \
		etc/{ssl/certs/ca-certificates.crt,ssl/cert.pem,pki/tls/certs/ca-bundle.crt,pki/tls/cert.pem}=/run/ca-bundle.crt \
		var/node_modules=/opt/nodejs/node_modules node_modules=/var/lang/node_modules \
		usr/share/nodejs=/var/lang/share/nodejs; do
		ln -sfn "${link#*=}" "$root/${link%%=*}"
	done
}
