apiVersion: apps/v1
kind: Deployment
metadata:
  name: keelson-kubernetes
  labels:
    app.kubernetes.io/name: keelson-kubernetes
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: keelson-kubernetes
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keelson-kubernetes
    spec:
      serviceAccountName: keelson-kubernetes
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: keelson-kubernetes
      # Replaces a replica on a failed node sooner than the default of five minutes.
      tolerations:
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 30
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 30
      # One user for all, because the socket belongs to one.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: keelson
          image: keelson-coordinator
          command:
            - /opt/keelson/deploy/bin/keelson-kubernetes
          args:
            - run
            - --ca=/etc/keelson/ca.pem
            - --token-file=/etc/keelson/token
            - --csi-socket=/run/csi/csi.sock
            - --in-cluster
            - --leader-lease=$(NAMESPACE)/keelson-kubernetes
            - --health-port=9808
          env:
            - name: KEELSON_SERVER
              value: keelson-coordinator-0.keelson-coordinator.keelson.svc:7443,keelson-coordinator-1.keelson-coordinator.keelson.svc:7443,keelson-coordinator-2.keelson-coordinator.keelson.svc:7443
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          startupProbe:
            httpGet: { path: /healthz, port: 9808 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /readyz, port: 9808 }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: 9808 }
            timeoutSeconds: 10
            failureThreshold: 6
          securityContext: &least
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - name: socket
              mountPath: /run/csi
            - name: access
              mountPath: /etc/keelson
              readOnly: true
        - name: provisioner
          image: registry.k8s.io/sig-storage/csi-provisioner:v6.3.0
          args:
            - --csi-address=/run/csi/csi.sock
            - --extra-create-metadata
            - --enable-capacity
            - --capacity-ownerref-level=-1
            - --timeout=30s
            - --retry-interval-max=30s
            - --leader-election
            - --leader-election-retry-period=2s
            - --http-endpoint=:9809
          livenessProbe:
            httpGet: { path: /healthz/leader-election, port: 9809 }
            timeoutSeconds: 5
            failureThreshold: 6
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          securityContext: *least
          resources: &small
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 256Mi }
          volumeMounts: &socket
            - name: socket
              mountPath: /run/csi
            # Kubernetes then leaves out the token of the pod's account, which is the layer's.
            - name: sidecar-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
        - name: attacher
          image: registry.k8s.io/sig-storage/csi-attacher:v4.12.0
          args:
            - --csi-address=/run/csi/csi.sock
            - --timeout=30s
            - --retry-interval-max=30s
            - --leader-election
            - --leader-election-retry-period=2s
            - --http-endpoint=:9810
          livenessProbe:
            httpGet: { path: /healthz/leader-election, port: 9810 }
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext: *least
          resources: *small
          volumeMounts: *socket
        - name: resizer
          image: registry.k8s.io/sig-storage/csi-resizer:v2.2.0
          args:
            - --csi-address=/run/csi/csi.sock
            # Volumes grow while pods use them.
            - --handle-volume-inuse-error=false
            - --timeout=30s
            - --retry-interval-max=30s
            - --leader-election
            - --leader-election-retry-period=2s
            - --http-endpoint=:9811
          livenessProbe:
            httpGet: { path: /healthz/leader-election, port: 9811 }
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext: *least
          resources: *small
          volumeMounts: *socket
        - name: snapshotter
          image: registry.k8s.io/sig-storage/csi-snapshotter:v8.6.0
          args:
            - --csi-address=/run/csi/csi.sock
            - --timeout=30s
            - --retry-interval-max=30s
            - --leader-election
            - --leader-election-retry-period=2s
            - --http-endpoint=:9812
          livenessProbe:
            httpGet: { path: /healthz/leader-election, port: 9812 }
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext: *least
          resources: *small
          volumeMounts: *socket
      volumes:
        - name: socket
          emptyDir: {}
        - name: sidecar-token
          secret:
            secretName: keelson-csi-sidecars
            defaultMode: 0440
            items:
              - { key: ca.crt, path: ca.crt }
              - { key: namespace, path: namespace }
              - { key: token, path: token }
        # How to reach the coordinators, and as whom.
        - name: access
          secret:
            secretName: keelson-access
            defaultMode: 0440
            # The pod waits until the Secret has both.
            items:
              - { key: ca.pem, path: ca.pem }
              - { key: token, path: token }
