# shellcheck shell=bash disable=SC2154 # lib.sh sets build
# Installs the programs that the tests of docs/use/kubernetes.md run.

# The controllers' versions use the same client-go and AWS SDK, so one scratch module compiles those only once.
# conda-forge's etcd is too old for kubeadm.
# program | module | package in it
kubernetes_programs='aws-cloud-controller-manager k8s.io/cloud-provider-aws@v1.34.4 /cmd/aws-cloud-controller-manager
aws-ebs-csi-driver github.com/kubernetes-sigs/aws-ebs-csi-driver@v1.53.0 /cmd
karpenter github.com/aws/karpenter-provider-aws@v1.8.2 /cmd/controller
etcd go.etcd.io/etcd/server/v3@v3.6.4'

need_kubernetes() { install_kubernetes || step "cannot install Kubernetes, so its tests will be skipped"; }

install_kubernetes() (
	local dir=$build/kubernetes modifier=github.com/awslabs/volume-modifier-for-k8s program module package
	[ -x "$dir/conda/bin/kubeadm" ] ||
		micromamba create -qy -p "$dir/conda" -c conda-forge kubernetes-{client,node,server}=1.34.3 >/dev/null || return
	cmp -s "$dir/versions" - <<<"$kubernetes_programs" && return
	step "compiling etcd and AWS's controllers for Kubernetes, which takes some minutes"
	mkdir -p "$dir/src" && cd "$dir/src" || return
	{
		printf '%s\n' "module controllers" "go $go_version"
		awk '{ sub("@", " "); print "require", $2, $3 }' <<<"$kubernetes_programs"
		# Not every proxy has the version that the CSI driver names. It supplies gRPC stubs that the tests do not call.
		echo "replace $modifier => $modifier v0.5.0"
	} >go.mod
	while read -r program module package; do
		CGO_ENABLED=0 go build -mod=mod -ldflags '-s -w' -o "$dir/bin/$program" "${module%@*}$package" || return
	done <<<"$kubernetes_programs"
	cat "$(go list -f '{{.Dir}}' github.com/aws/karpenter-provider-aws/pkg/apis)"/crds/*.yaml >"$dir/karpenter-crds.yaml" &&
		echo "$kubernetes_programs" >"$dir/versions"
)
