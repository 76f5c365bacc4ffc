# Runs first in process 1 of a private libvirtd's namespaces, with the arguments of ns.sh. If a third one names a root
# file system, it changes to a throwaway overlay of that, in which the directory keeps its path.
if [ -n "$3" ]; then
	set -e
	mkdir "$1/root"
	mount -t tmpfs root "$1/root"
	cd "$1/root"
	mkdir upper work merged
	mount -t overlay -o "lowerdir=$3,upperdir=$PWD/upper,workdir=$PWD/work" overlay merged
	cd merged
	mkdir -p old ".$1"
	mount --bind "$1" ".$1"
	mount --rbind /dev dev
	mount --rbind /sys sys
	mount -t proc proc proc
	pivot_root . old
	hash -r
	umount -l /old
	set +e
fi
