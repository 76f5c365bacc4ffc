# shellcheck shell=sh
# The user data of all nodes. main.tf sets $pods, and appends a call of start_control_plane or start_node.
set -eu

token=$(curl -fsS -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 600' http://169.254.169.254/latest/api/token)
metadata() { curl -fsS -H "X-aws-ec2-metadata-token: $token" "http://169.254.169.254/latest/meta-data/$1"; }
name=$(metadata local-hostname) # by which the cloud controller finds the instance
address=$(metadata local-ipv4)

# Pods need no overlay network: the cloud controller adds a VPC route for each node's range.
mkdir -p /etc/containerd /etc/systemd/system/kubelet.service.d
cat >/etc/containerd/cni.template <<END
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [{
    "type": "ptp",
    "mtu": $(cat "/sys/class/net/$(ip route show default | awk '{ print $5; exit }')/mtu"),
    "ipam": {"type": "host-local", "subnet": "{{.PodCIDR}}", "routes": [{"dst": "0.0.0.0/0"}]}
  }]
}
END
plugins=/opt/cni/bin
[ -e $plugins/ptp ] || plugins=/usr/lib/cni # Debian's package
cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "$plugins"
conf_template = "/etc/containerd/cni.template"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { SystemdCgroup = true }
END
masquerade="POSTROUTING -s ${pods:?} ! -d $pods -j MASQUERADE"
cat >/etc/systemd/system/kubelet.service.d/masquerade.conf <<END
[Service]
ExecStartPre=sh -c 'iptables -t nat -C $masquerade || iptables -t nat -A $masquerade'
END
echo net.ipv4.ip_forward=1 >/etc/sysctl.d/kubernetes.conf
systemctl enable kubelet
systemctl restart systemd-sysctl containerd

# start_node runs kubeadm init or kubeadm join.
start_node() {
	echo "KUBELET_EXTRA_ARGS=--cloud-provider=external --node-ip=$address ${taints:+--register-with-taints=$taints}" \
		>/etc/default/kubelet
	"$@" --node-name "$name"
}

start_control_plane() {
	cat >/etc/kubeadm.yaml <<-END
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: $(kubeadm version -o short)
		networking: {podSubnet: $pods}
	END
	start_node kubeadm init --config /etc/kubeadm.yaml --skip-token-print
}
