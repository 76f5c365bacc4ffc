#!/usr/bin/env bash
#
# kubernetes-image.sh DEBIAN.qcow2 OUT.raw PROGRAM… adds programs to a guest of scripts/image/debian, with the
# services that Kubernetes' packages would install.
#
# Tests reach no registry, and an emulated guest would unpack large images for minutes. So all container images have
# only BusyBox, and containerd mounts the guest's /usr, with the real programs, into each container.
set -euo pipefail
PATH=$PATH:/usr/sbin
debian=$1 out=$2
shift 2
examples=$(dirname "$(readlink -f "$0")")/../../../docs/examples/kubernetes
work=$(mktemp -d "$out.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p layer/{tmp,usr} images root/usr/local/{bin,sbin,share} \
	root/etc/{systemd/system{.conf.d,/containerd.service.d},ssh/sshd_config.d,cloud/cloud.cfg.d}
ln -s "$@" /bin/busybox root/usr/local/bin

# image NAME ENTRYPOINT TAG… writes an image's configuration, and prints its entry of the archive's manifest.
image() {
	jq -n --argjson entry "$2" --arg layer "sha256:$(sha256sum images/layer.tar | cut -c1-64)" '{
		architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
		config: {Entrypoint: $entry, Env: ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "GOGC=400"]}}' >"images/$1.json"
	jq -n --arg config "$1.json" '{Config: $config, Layers: ["layer.tar"], RepoTags: $ARGS.positional}' --args "${@:3}"
}

cp /bin/busybox layer
ln -s usr/{bin,sbin,lib,lib64} layer
tar -C layer -cf images/layer.tar .
kubeadm=root/usr/local/bin/kubeadm
mapfile -t tags < <($kubeadm config images list --kubernetes-version "$($kubeadm version -o short)")
{
	image pause '["/busybox", "sleep", "365d"]' "${tags[@]}" "$(sed -n 's/.* image: //p' "$examples/web.yaml")"
	image controller '["aws-cloud-controller-manager"]' "$(sed -n 's/.* image: //p' "$examples/cloud-controller.yaml")"
} | jq -s . >images/manifest.json
(cd images && tar -cf ../root/usr/local/share/images.tar -- *)

cat >root/usr/local/sbin/share-programs <<END
#!/bin/sh -e
[ ! -e /etc/containerd/spec.json ] || exit 0
mount() { echo '{"source": "'\$1'", "destination": "'\$1'", "type": "bind", "options": ["rbind", "ro"]},'; }
ctr oci spec | sed "s|\"mounts\": \[|& \$(mount /usr) \$(mount /etc/alternatives)|" >/etc/containerd/spec.json
echo 'base_runtime_spec = "/etc/containerd/spec.json"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$(printf '%s\n' "${tags[@]}" | grep /pause:)"' >>/etc/containerd/config.toml
END
cat >root/etc/systemd/system/containerd.service.d/test.conf <<'END'
[Unit]
ConditionPathExists=/etc/containerd/cni.template
[Service]
ExecStartPre=/usr/local/sbin/share-programs
TimeoutSec=10min
END
# This pause container ignores SIGTERM, which would delay the shutdown.
printf '%s\n' '[Manager]' DefaultTimeoutStopSec=5 >root/etc/systemd/system.conf.d/test.conf
cat >root/etc/systemd/system/kubelet.service <<'END'
[Service]
Environment=GOGC=400
EnvironmentFile=/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=/etc/default/kubelet
ExecStart=kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --housekeeping-interval=1m \
	--kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
Restart=always
RestartSec=10
[Install]
WantedBy=multi-user.target
END

# kubernetes-control-plane.sh runs the static pods instead of kubelet. RSA keys take long to generate.
echo 'GatewayPorts clientspecified' >root/etc/ssh/sshd_config.d/test.conf
echo 'ssh_genkeytypes: [ed25519]' >root/etc/cloud/cloud.cfg.d/test.cfg
cat >root/usr/local/sbin/kubeadm <<'END'
#!/bin/sh -e
case $1 in init | join) ctr -n k8s.io images import /usr/local/share/images.tar ;; esac
[ "$1" != init ] || cat >>/etc/kubeadm.yaml <<CONFIG
encryptionAlgorithm: ECDSA-P256
dns: {disabled: true}
apiServer: {certSANs: [127.0.0.1]}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /usr/local/src # empty
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: {ignorePreflightErrors: [NumCPU]}
timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 15m, kubernetesAPICall: 5m}
CONFIG
exec /usr/local/bin/kubeadm "$@"
END
chmod +x root/usr/local/sbin/*

# The root file system is partition 1, at the end of the disk.
qemu-img convert -O raw "$debian" "$out"
start=$(sfdisk --json "$out" | jq '.partitiontable.partitions[0].start / 2048')
dd if="$out" of=root.ext4 bs=1M skip="$start" conv=sparse status=none
truncate -s +1G root.ext4
resize2fs -f root.ext4
{
	printf 'mkdir %s\n' /etc/systemd/system{.conf.d,/containerd.service.d}
	find -L root -type f -printf '%h %f\n' | while read -r dir file; do
		printf 'cd %s\nwrite %s %s\n' "${dir#root}" "$dir/$file" "$file"
	done
} | debugfs -w -f - root.ext4 >/dev/null 2>errors
if grep -v '^debugfs [0-9]' errors; then exit 1; fi # its exit status is always 0
dd if=root.ext4 of="$out" bs=1M seek="$start" conv=sparse status=none
echo ,+ | sfdisk -q --no-reread --no-tell-kernel -N 1 "$out"

# With two emulated vCPUs, Linux distrusts the TSC and reads the HPET, which is very slow. Go reads the clock often.
options=(tsc=reliable)
# These shorten the boot.
options+=(mitigations=off quiet cryptomgr.notests init_on_alloc=0 rootflags=noinit_itable modprobe.blacklist=bochs
	systemd.mask={{timers,getty}.target,{cloud-config,e2scrub_reap,modprobe@drm}.service})
mtype -i "$out@@1M" ::syslinux.cfg | sed "s/console=tty0/${options[*]}/" >syslinux.cfg
mcopy -o -i "$out@@1M" syslinux.cfg ::syslinux.cfg
