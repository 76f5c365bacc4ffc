# AWS's cloud controller. It calls AWS's host names with the control plane's role.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cloud-controller, namespace: kube-system}
spec:
  selector:
    matchLabels: {app: cloud-controller}
  template:
    metadata:
      labels: {app: cloud-controller}
    spec:
      serviceAccountName: cloud-controller
      priorityClassName: system-cluster-critical
      hostNetwork: true
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{operator: Exists}]
      containers:
        - name: controller
          image: registry.k8s.io/provider-aws/cloud-controller-manager:v1.34.4
          args:
            - --cloud-provider=aws
            - --cluster-name=k8s
            - --allocate-node-cidrs
            - --cluster-cidr=10.244.0.0/16
            - --leader-elect=false # there is one control plane
            - --secure-port=0
          # The node trusts the CA of AWS's host names, but the image does not.
          volumeMounts: [{name: trust, mountPath: /etc/ssl/certs/ca-certificates.crt, readOnly: true}]
      volumes:
        - name: trust
          hostPath: {path: /etc/ssl/certs/ca-certificates.crt, type: File}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: cloud-controller, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cloud-controller}
rules:
  - {apiGroups: [""], resources: [nodes, nodes/status], verbs: [get, list, watch, patch, update, delete]}
  - {apiGroups: [""], resources: [services, services/status], verbs: [get, list, watch, patch, update]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cloud-controller}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cloud-controller}
subjects: [{kind: ServiceAccount, name: cloud-controller, namespace: kube-system}]
