apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: keelson-agent
  labels:
    app.kubernetes.io/name: keelson-agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: keelson-agent
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keelson-agent
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: system-node-critical
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      # Copies go from host to host, and the host's own files are read through its first process.
      hostNetwork: true
      hostPID: true
      dnsPolicy: ClusterFirstWithHostNet
      containers:
        - name: agent
          image: keelson-agent
          args:
            - run
            - --join-token-file=/etc/keelson/join/token
            - --csi-socket=/var/lib/kubelet/plugins/csi.keelson.io/csi.sock
            - --replication-address=$(NODE_IP)
          env:
            - name: NODE_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: KEELSON_SERVER
              value: keelson-coordinator-0.keelson-coordinator.keelson.svc:7443,keelson-coordinator-1.keelson-coordinator.keelson.svc:7443,keelson-coordinator-2.keelson-coordinator.keelson.svc:7443
          securityContext:
            privileged: true
          resources:
            requests: { cpu: 100m, memory: 192Mi }
            # Talos ends containers without a limit first. Repairing a thin pool takes the most.
            limits: { memory: 2Gi }
          volumeMounts:
            - name: dev
              mountPath: /dev
            - name: run
              mountPath: /run
            - name: modules
              mountPath: /lib/modules
              readOnly: true
            - name: state
              mountPath: /var/lib/keelson-agent
            - name: drbd
              mountPath: /var/lib/drbd
            # What is mounted here for pods is there for the whole host, at the paths that the kubelet names.
            - name: kubelet
              mountPath: /var/lib/kubelet
              mountPropagation: Bidirectional
            - name: join-token
              mountPath: /etc/keelson/join
              readOnly: true
        # Tells the kubelet where it can ask for volumes.
        - name: registrar
          image: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.17.0
          args:
            - --csi-address=/var/lib/kubelet/plugins/csi.keelson.io/csi.sock
            - --kubelet-registration-path=/var/lib/kubelet/plugins/csi.keelson.io/csi.sock
            - --plugin-registration-path=/var/lib/kubelet/plugins_registry
          securityContext:
            # The socket is root's, and so is the directory.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: { cpu: 10m, memory: 16Mi }
            limits: { memory: 64Mi }
          volumeMounts:
            - name: kubelet
              mountPath: /var/lib/kubelet
      volumes:
        - name: dev
          hostPath:
            path: /dev
        - name: run
          hostPath:
            path: /run
        - name: modules
          hostPath:
            path: /lib/modules
        - name: state
          hostPath:
            path: /var/lib/keelson-agent
            type: DirectoryOrCreate
        # Where DRBD's tools remember how large its disks were.
        - name: drbd
          hostPath:
            path: /var/lib/drbd
            type: DirectoryOrCreate
        # Some distributions have it elsewhere: then it changes in every line of this file.
        - name: kubelet
          hostPath:
            path: /var/lib/kubelet
            type: Directory
        # Needed until a host has joined; afterwards its certificate counts.
        - name: join-token
          secret:
            secretName: keelson-join-token
            optional: true
            defaultMode: 0400
