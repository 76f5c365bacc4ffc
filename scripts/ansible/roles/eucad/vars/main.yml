# What a host gets besides the package's dependencies. scripts/check compares this with store/base/distro/table.txt.
eucad_extras:
  deb: [ovmf]
eucad_xen_extras:
  deb: [libvirt-daemon-driver-xen, qemu-system-xen, grub-xen-host]
