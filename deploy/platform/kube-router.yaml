# The pod network of `keelson platform install`: routes between nodes, and NetworkPolicies.
apiVersion: v1
kind: ServiceAccount
metadata: { name: kube-router }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: kube-router }
rules:
  - { apiGroups: [""], resources: [namespaces, nodes, pods, services], verbs: [get, list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: kube-router }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kube-router }
subjects: [{ kind: ServiceAccount, name: kube-router, namespace: kube-system }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: kube-router }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: kube-router }
  template:
    metadata:
      labels: { app.kubernetes.io/name: kube-router }
    spec:
      serviceAccountName: kube-router
      priorityClassName: system-node-critical
      hostNetwork: true
      tolerations: [{ operator: Exists }]
      containers:
        - name: kube-router
          image: docker.io/cloudnativelabs/kube-router:v2.11.1
          args:
            - --run-service-proxy=false
            - --service-cluster-ip-range=$(SERVICE_SUBNET)
            - --enable-overlay=false
            # The nodes' nftables rules do SNAT. For minutes after a node joins, kube-router's own
            # rule also hides the source of traffic to that node's pods from their policies.
            - --enable-pod-egress=false
            - --bgp-graceful-restart
            # A new pod has no traffic until its policies apply.
            - --netpol-default-deny
            # After a flush of nftables, pods get no new connections until the next sync.
            - --iptables-sync-period=30s
            # Neither a call to EC2's metadata service, nor an unauthenticated admin port.
            - --disable-source-dest-check=false
            - --gobgp-admin-port=0
            - --health-addr=127.0.0.1
          envFrom: [{ configMapRef: { name: kube-router } }]
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: KUBE_ROUTER_CNI_CONF_FILE, value: /etc/cni/net.d/10-kuberouter.conflist }
          readinessProbe:
            httpGet: &health { host: 127.0.0.1, port: 20244, path: /healthz }
            timeoutSeconds: 5
          livenessProbe: { httpGet: *health, timeoutSeconds: 5, failureThreshold: 12 }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          securityContext: { privileged: true }
          volumeMounts:
            - { name: cni, mountPath: /etc/cni/net.d }
            - { name: modules, mountPath: /lib/modules, readOnly: true }
            - { name: lock, mountPath: /run/xtables.lock }
      volumes:
        - { name: cni, hostPath: { path: /etc/cni/net.d } }
        - { name: modules, hostPath: { path: /lib/modules } }
        - { name: lock, hostPath: { path: /run/xtables.lock, type: FileOrCreate } }
