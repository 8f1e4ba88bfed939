# It is not in the agent's pod, so that bridges keep forwarding while an agent is replaced.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: keelson-openvswitch
  labels:
    app.kubernetes.io/name: keelson-openvswitch
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: keelson-openvswitch
  # A restart interrupts traffic, so the operator deletes each pod while its node is in maintenance.
  updateStrategy:
    type: OnDelete
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keelson-openvswitch
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: system-node-critical
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      hostNetwork: true
      containers:
        - name: openvswitch
          image: keelson-agent
          command: [keelson-openvswitch]
          securityContext:
            privileged: true
          readinessProbe:
            exec:
              command: [ovs-appctl, --timeout=10, version]
            periodSeconds: 30
            timeoutSeconds: 15
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: run, mountPath: /run/openvswitch }
            - { name: database, mountPath: /var/lib/openvswitch }
      volumes:
        - name: run
          hostPath: { path: /run/openvswitch, type: DirectoryOrCreate }
        - name: database
          hostPath: { path: /var/lib/keelson-openvswitch, type: DirectoryOrCreate }
