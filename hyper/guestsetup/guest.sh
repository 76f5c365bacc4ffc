# shellcheck shell=sh disable=SC2154 # OEMStrings sets start, cas and volumes, and udev the variables in capitals
#
# This script runs in guests, and calls the function that its first argument names. udev calls those that begin with
# on_. They may neither wait nor use the network, so they leave the work to transient services.
set -e
export PATH=/usr/sbin:/usr/bin:/sbin:/bin

# What changed since the machine's start. It is on the root disk, because SMBIOS stays the same when the guest reboots.
state=/etc/eucad/$start

# later OPTIONS FUNCTION ARGUMENT... runs a function as a service.
later() {
	options=$1
	shift
	# shellcheck disable=SC2086 # several words
	systemd-run -q --no-block -pType=oneshot $options /bin/sh /run/eucad/run "$@"
}

on_boot() {
	[ -e /etc/initrd-release ] || later "-ueucad-trust -r -pDefaultDependencies=no -pTimeoutSec=600
		-pAfter=systemd-tmpfiles-setup.service
		-pBefore=sysinit.target -pBefore=cloud-init.service -pBefore=cloud-init-network.service" trust
}

# trust installs the CAs, and removes those of an earlier start or of the cloud where the image was made.
trust() {
	mkdir -p "$state"
	for old in /etc/eucad/i-*; do
		[ "$old" = "$state" ] || rm -r "$old"
	done
	echo "$cas" | cmp -s - /etc/eucad/trusted && return
	update=$(command -v update-ca-trust || echo update-ca-certificates)
	for dir in /etc/pki/ca-trust/source/anchors /etc/pki/trust/anchors /usr/local/share/ca-certificates; do
		[ -d $dir ] && break
	done
	certs=/etc/ssl/certs
	# Debian's tool starts hundreds of processes, which takes minutes under emulation. It is needed only to remove a CA,
	# or to run hooks such as Java's.
	[ -e /etc/debian_version ] && [ ! -e /etc/eucad/trusted ] && [ -z "$(ls /etc/ca-certificates/update.d)" ] && update=:
	# Flatcar's /usr is read-only, and its tool takes the .pem files in $certs.
	mkdir -p $certs /etc/cfn "$dir" && [ -w "$dir" ] || dir=/etc/eucad
	# cfn-init and cfn-signal bring their own CAs, unless this file exists.
	ln -s $certs/ca-certificates.crt /etc/cfn/ca-override.pem || :
	rm -f "$dir"/eucad_guest_CA_* $certs/eucad_guest_CA_*
	echo "$cas" | while read -r name der; do
		file=$dir/$name.crt
		printf '%s\n' '-----BEGIN CERTIFICATE-----' "$der" '-----END CERTIFICATE-----' | fold -w64 >"$file"
		ln -sf "$file" "$certs/$name.pem"
		[ "$update" = : ] || continue
		cat "$file" >>$certs/ca-certificates.crt
		ln -sf "$file" "$certs/$(openssl x509 -hash -noout <"$file").0"
	done
	"$update"
	sync
	echo "$cas" >/etc/eucad/trusted
}

# name_of SERIAL finds a volume's device name in a list.
name_of() {
	sed -n "s/^vol-${1#vol} //p"
}

# on_disk [PARTITION] prints the links of a volume or of one of its partitions.
on_disk() {
	if [ "$ACTION$1" = remove ]; then
		# It may come back with another name.
		: >"$state/$ID_SERIAL"
		return
	fi
	name=$(cat "$state/$ID_SERIAL" 2>/dev/null || echo "$volumes" | name_of "$ID_SERIAL")
	[ "$ACTION$1$name" != add ] || later -pAfter=network-online.target ask "$ID_SERIAL" "$DEVNAME" || :
	# A link such as vdb or nvme1n1 would take the place of another disk, and sdf11 is no partition of sdf1.
	case $name:$1 in
	*[0-9]:?*) ;;
	[hs]d* | xvd*) printf '%s ' "$name$1" ;;
	esac
	echo "disk/by-id/nvme-Amazon_Elastic_Block_Store_$ID_SERIAL${1:+-part$1}"
}

imds() {
	curl -fsS --noproxy '*' --retry 9 --retry-all-errors -m9 -X "$1" -H "X-aws-ec2-metadata-token$2" \
		"169.254.169.254/latest/$3"
}

# ask SERIAL DEVICE names a volume that was attached after the start.
ask() {
	token=$(imds PUT -ttl-seconds:900 api/token)
	volumes=$(imds GET ":$token" meta-data/eucad/volumes)
	echo "$volumes" | name_of "$1" >"$state/$1"
	udevadm trigger -b "$2"
}

# on_nic skips the interfaces that cloud-init configures at boot, and guests in which its own rule matches any driver.
on_nic() {
	[ -e /run/cloud-init/instance-data.json ] && [ ! -e /etc/udev/rules.d/10-cloud-init-hook-hotplug.rules ] &&
		later "--collect -pKillMode=process -pAfter=cloud-config.target" plug "$DEVPATH" "$ACTION"
}

# plug DEVPATH ACTION has cloud-init do what it does for EC2's drivers. A DHCP client may outlive it.
plug() {
	export CLOUD_CFG=/run/eucad/cloud.cfg
	[ -e $CLOUD_CFG ] || echo 'updates: {network: {when: [hotplug]}}' >$CLOUD_CFG
	flock -o $CLOUD_CFG cloud-init devel hotplug-hook -s net handle -d "$1" -u "$2"
}

"$@"
