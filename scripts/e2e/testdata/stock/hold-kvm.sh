#!/bin/sh
# Keeps an empty KVM virtual machine, to avoid a race in the emulator.
#
# Linux patches its scheduler when the first virtual machine appears and when the last one goes, as in each run of eucad
# setup. It inserts breakpoints meanwhile. If another CPU translates that code at the same time, QEMU 7.2 can keep a
# breakpoint, and the server hangs without a message. With this, Linux patches only while the others are offline.
#
# Other ways fail: with one emulator thread, guests do not boot, and Debian 13's QEMU can lose a CPU's interrupts.
set -eu
others=1-$(($(nproc --all) - 1))
modprobe kvm_amd
chcpu --disable "$others"
[ "${1-}" != stop ] || exit 0 # systemd ends the virtual machine next, and the server shuts down
python3 -c '
import fcntl, os, signal
KVM_CREATE_VM = 0xAE01
fcntl.ioctl(os.open("/dev/kvm", os.O_RDWR), KVM_CREATE_VM, 0)
if os.fork() == 0:
    signal.pause()'
chcpu --enable "$others"
