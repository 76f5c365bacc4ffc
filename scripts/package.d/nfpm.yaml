# What scripts/package has nFPM make of the files that it has gathered.
name: eucad
version: ${VERSION}
arch: ${ARCH}
section: admin
priority: optional
maintainer: The eucad authors <eucad@eucad.invalid>
license: Apache-2.0
description: |
  Amazon EC2 on machines of your own
  eucad turns the servers that a site has into one elastic compute cloud, with
  KVM or Xen, that AWS's own clients use unchanged.
contents:
  - {src: usr/bin/eucad, dst: /usr/bin/eucad}
  - {src: usr/share/**/*, dst: /usr/share}
  - {src: doc, dst: /usr/share/doc/eucad, type: tree}
  - {src: eucad.service, dst: /usr/lib/systemd/system/eucad.service}
  - {src: eucad-guests.service, dst: /usr/lib/systemd/system/eucad-guests.service}
  - {src: eucad.ufw, dst: /etc/ufw/applications.d/eucad, type: config|noreplace, packager: deb}
  - {src: firewalld-eucad.xml, dst: /usr/lib/firewalld/services/eucad.xml}
  - {src: firewalld-eucad-api.xml, dst: /usr/lib/firewalld/services/eucad-api.xml}
  - {src: NetworkManager.conf, dst: /usr/lib/NetworkManager/conf.d/90-eucad.conf}
  - {src: libvirtd.conf, dst: /usr/lib/systemd/system/libvirtd.service.d/eucad.conf, packager: deb}
  - {src: _eucad, dst: /usr/share/zsh/vendor-completions/_eucad, packager: deb}
  - {src: _eucad, dst: /usr/share/zsh/site-functions/_eucad, packager: rpm}
  - {src: usr/share/eucad/eucad.conf, dst: /etc/eucad/eucad.conf, type: config|noreplace, file_info: {mode: 0600}}
  - {dst: /etc/eucad, type: dir}
  - {dst: /usr/share/eucad, type: dir, packager: rpm}
scripts: {postinstall: postinstall, preremove: preremove, postremove: postremove}
rpm: {buildhost: eucad.invalid}
overrides:
  deb:
    depends:
      - libvirt-daemon-system
      - libvirt-daemon-driver-qemu | libvirt-daemon-driver-xen
      - qemu-system-x86 | qemu-system-xen
      - qemu-utils
      - iproute2
    recommends: [openssh-client, ovmf, swtpm-tools]
    suggests: [ipxe, grub-xen-host]
  rpm:
    depends: [(libvirt-daemon-kvm or libvirt-daemon-xen), qemu-img, iproute, util-linux]
    recommends: [openssh-clients, edk2-ovmf, swtpm-tools]
