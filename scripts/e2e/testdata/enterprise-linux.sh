#!/usr/bin/env bash
#
# This turns a Debian 13 server of scripts/lab into a stand-in for a new Rocky Linux 9. It gets EL's os-release, loses
# apt and dpkg, and has a repository of stub packages. These put Debian's libvirt, QEMU and swtpm under EL's names.
# As on EL, they enable the modular daemons' sockets and start none. Debian has no such daemons, so the sockets relay to
# a libvirtd that nothing else can reach.
set -euo pipefail
[ "$(cat /run/systemd/container)" = lab ] || exit 2
units=/usr/lib/systemd/system hidden=/opt/debian repository=/opt/repository

# stub NAME [REQUIREMENTS [SCRIPT]] adds a package to the spec file.
stub() {
	printf '%%package -n %s\nSummary: stub\n%s\n%%description -n %s\n%%files -n %s\n' "$1" "${2:+Requires: $2}" "$1" "$1"
	[ -z "${3-}" ] || printf '%%post -n %s\n%s\n' "$1" "$3"
}

# relay DAEMON SOCKET [SETTING] writes the units of a daemon.
relay() {
	printf '%s\n' '[Unit]' "${3-}" '[Socket]' "ListenStream=/run/libvirt/$2" SocketMode=0600 RemoveOnStop=yes \
		'[Install]' WantedBy=sockets.target >"$hidden/$1.socket"
	printf '%s\n' '[Unit]' "Requires=debian-libvirt.service $1.socket" After=debian-libvirt.service '[Service]' \
		'ExecStart=/usr/lib/systemd/systemd-socket-proxyd /run/debian-libvirt/libvirt-sock' >"$hidden/$1.service"
}

mkdir -p $hidden $repository /etc/yum.repos.d
cd $units
systemctl -q disable --now libvirt*.{service,socket} virtlo*
rm libvirt*
mv virtlo* /usr/bin/{qemu-system-x86_64,qemu-img,swtpm_setup,virsh} $hidden
rm -rf /usr/bin/{apt,dpkg}* /var/cache/libvirt/qemu/capabilities
printf '%s\n' '[Service]' Type=notify KillMode=process ExecStart=/usr/sbin/libvirtd >debian-libvirt.service
printf '%s\n' 'unix_sock_dir = "/run/debian-libvirt"' 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
echo 'd /run/debian-libvirt 0700' >/etc/tmpfiles.d/debian-libvirt.conf
systemd-tmpfiles --create debian-libvirt.conf
relay virtqemud virtqemud-sock Conflicts=libvirtd.socket
relay virtsecretd virtsecretd-sock Conflicts=libvirtd.socket
relay libvirtd libvirt-sock
systemctl daemon-reload
echo 'remote_mode = "direct"' >>/etc/libvirt/libvirt.conf
useradd --system --groups kvm qemu
printf '%s\n' 'user = "qemu"' 'group = "qemu"' >>/etc/libvirt/qemu.conf
chown -R qemu: /var/lib/libvirt/qemu
printf '%s\n' 'NAME="Rocky Linux"' 'ID="rocky"' 'ID_LIKE="rhel centos fedora"' 'VERSION_ID="9.5"' \
	'PLATFORM_ID="platform:el9"' >/etc/os-release

{
	printf '%s\n' 'Name: rocky-release' 'Version: 9' 'Release: 1' 'Summary: stub' 'License: none' 'BuildArch: noarch' \
		'Provides: /bin/sh system-release curl ca-certificates util-linux' %description %files
	stub libvirt-daemon-kvm 'qemu-kvm libvirt-daemon-driver-secret' "cp $hidden/*.socket $hidden/*.service $units
		systemctl enable virtqemud.socket virtsecretd.socket virtlogd.socket"
	stub qemu-kvm 'qemu-img edk2-ovmf' "cp $hidden/qemu-system-x86_64 /usr/libexec/qemu-kvm"
	stub qemu-img '' "cp $hidden/qemu-img /usr/bin"
	stub swtpm-tools '' "cp $hidden/swtpm_setup /usr/bin"
	stub libvirt-client '' "cp $hidden/virsh /usr/bin"
	for name in libvirt-daemon-driver-secret edk2-ovmf iproute openssh-clients; do stub $name; done
} >$hidden/stubs.spec
mkdir -p /etc/rpm
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros # Debian's is in the user's home
rpmbuild --quiet -bb --define "_rpmdir $repository" $hidden/stubs.spec
rm /usr/bin/rpmbuild
createrepo_c --quiet $repository
printf '%s\n' '[appstream]' name=stubs baseurl=file://$repository gpgcheck=0 >/etc/yum.repos.d/stubs.repo
dnf -qy --releasever 9 install rocky-release
