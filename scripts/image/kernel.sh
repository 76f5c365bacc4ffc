# shellcheck shell=bash
# Hides how the packages of Debian 13 differ from those of Debian 12.

# link_usr DIR lets /bin, /lib and the like lead to the files of unpacked packages that have them in /usr.
link_usr() {
	local name
	for name in bin sbin lib lib64; do
		[[ -e $1/$name || ! -d $1/usr/$name ]] || ln -s "usr/$name" "$1/$name"
	done
}

# copy_module FROM TO copies a kernel module without compression, and without .xz in its name.
copy_module() {
	mkdir -p "${2%/*}"
	xz -dcf "$1" >"${2%.xz}"
}
