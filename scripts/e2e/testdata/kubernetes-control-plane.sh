#!/usr/bin/env bash
#
# kubernetes-control-plane.sh DIR runs the static pods of the cluster whose OpenTofu state is in DIR, as processes of
# this host. In an emulated guest, they are too slow for their own timeouts.
#
# It waits for kubeadm's certificates and manifests, and forwards the programs' ports from the guest.
set -euo pipefail
cd "$1"
trap 'jobs -p | xargs -r kill -KILL' EXIT # without etcd, the API server takes long to stop

until ip=$(jq -er .outputs.control_plane.value terraform.tfstate 2>/dev/null) && [ "$ip" ]; do sleep 2; done
ssh=(ssh -i "$PWD/key" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "debian@$ip")
until "${ssh[@]}" 'until sudo test -e /var/lib/kubelet/config.yaml; do sleep 5; done'; do sleep 10; done
"${ssh[@]}" sudo tar -C /etc -c kubernetes | tar -x
cd kubernetes
private=$(sed -n 's/.*--advertise-address=//p' manifests/kube-apiserver.yaml)
sed -i "s|//$private:|//127.0.0.1:|" ./*.conf
sed -i "s|//$private:|//127.0.0.2:|g; s|/etc/kubernetes|$PWD|; s|/var/lib|$PWD|" manifests/*

# start PROGRAM FLAG… adds flags to those of the program's manifest.
start() {
	mapfile -t flags < <(sed -n 's/^ *- --/--/p' "manifests/$1.yaml")
	"$1" "${flags[@]}" "${@:2}" >"$1.log" 2>&1 &
}

start etcd --unsafe-no-fsync
start kube-apiserver --bind-address=127.0.0.1
until curl -fs --noproxy '*' --cacert pki/ca.crt https://127.0.0.1:6443/readyz; do sleep 2; done
start kube-scheduler --leader-elect=false
start kube-controller-manager --leader-elect=false --node-monitor-grace-period=10m --flex-volume-plugin-dir=plugins
"${ssh[@]}" -N -o ExitOnForwardFailure=yes -R :6443:127.0.0.1:6443 -R 10257:127.0.0.1:10257 -R 10259:127.0.0.1:10259 &
wait
