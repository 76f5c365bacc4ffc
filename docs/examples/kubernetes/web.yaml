# A web server that answers with its pod's name, behind a Classic Load Balancer.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, 'echo "Hello from $(hostname)" >/tmp/index.html; exec busybox httpd -f -p 8080 -h /tmp']
---
apiVersion: v1
kind: Service
metadata:
  name: web
  # For a Network Load Balancer:
  # annotations: {service.beta.kubernetes.io/aws-load-balancer-type: nlb}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
