apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keelson-coordinator
  labels:
    app.kubernetes.io/name: keelson-coordinator
spec:
  serviceName: keelson-coordinator
  replicas: 3
  # The members of a new etcd wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: keelson-coordinator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keelson-coordinator
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: keelson-coordinator
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      securityContext:
        runAsUser: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: directories
          image: keelson-coordinator
          command:
            - install
            - --directory
            - --owner=65532
            - --group=65532
            - --mode=0700
            - /var/lib/keelson/coordinator
            - /var/lib/keelson/etcd
          securityContext:
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [CHOWN, FOWNER]
          resources:
            requests: { cpu: 10m, memory: 16Mi }
            limits: { memory: 64Mi }
          volumeMounts:
            - name: state
              mountPath: /var/lib/keelson
      containers:
        - name: etcd
          image: keelson-coordinator
          command:
            - keelson-etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/keelson/etcd
            - --initial-cluster-token=keelson
            - --initial-cluster=keelson-coordinator-0=https://keelson-coordinator-0.keelson-coordinator.keelson.svc:2380,keelson-coordinator-1=https://keelson-coordinator-1.keelson-coordinator.keelson.svc:2380,keelson-coordinator-2=https://keelson-coordinator-2.keelson-coordinator.keelson.svc:2380
            - --initial-advertise-peer-urls=https://$(POD_NAME).keelson-coordinator.keelson.svc:2380
            - --listen-peer-urls=https://0.0.0.0:2380
            - --advertise-client-urls=https://$(POD_NAME).keelson-coordinator.keelson.svc:2379
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --client-cert-auth
            - --trusted-ca-file=/etc/keelson/etcd/ca.crt
            - --cert-file=/etc/keelson/etcd/tls.crt
            - --key-file=/etc/keelson/etcd/tls.key
            - --peer-client-cert-auth
            - --peer-trusted-ca-file=/etc/keelson/etcd/ca.crt
            - --peer-cert-file=/etc/keelson/etcd/tls.crt
            - --peer-key-file=/etc/keelson/etcd/tls.key
            - --quota-backend-bytes=8589934592
            - --logger=zap
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - name: etcd-client
              containerPort: 2379
            - name: etcd-peer
              containerPort: 2380
            - name: etcd-metrics
              containerPort: 2381
          # A member without a majority is not well, and starting it again would not help.
          livenessProbe:
            tcpSocket:
              port: etcd-metrics
            initialDelaySeconds: 10
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 4Gi }
          volumeMounts:
            - name: state
              mountPath: /var/lib/keelson
            - name: etcd-tls
              mountPath: /etc/keelson/etcd
              readOnly: true
            - name: tmp
              mountPath: /tmp
        - name: coordinator
          image: keelson-coordinator
          args:
            - run
            - --data=/var/lib/keelson/coordinator/data
            - --listen=0.0.0.0:7443
            - --advertise=$(POD_NAME).keelson-coordinator.keelson.svc
            - --store=etcd://keelson-coordinator-0.keelson-coordinator.keelson.svc:2379,keelson-coordinator-1.keelson-coordinator.keelson.svc:2379,keelson-coordinator-2.keelson-coordinator.keelson.svc:2379
            - --store-ca=/etc/keelson/etcd/ca.crt
            - --store-cert=/etc/keelson/etcd/tls.crt
            - --store-key=/etc/keelson/etcd/tls.key
            - --servers=keelson-coordinator-0.keelson-coordinator.keelson.svc:7443,keelson-coordinator-1.keelson-coordinator.keelson.svc:7443,keelson-coordinator-2.keelson-coordinator.keelson.svc:7443
            - --cli-context=/var/lib/keelson/coordinator/config.yaml
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - name: grpc
              containerPort: 7443
          startupProbe:
            tcpSocket:
              port: grpc
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          # Kubernetes' gRPC probes have no TLS. These start Node.js, which is slow on a busy node.
          readinessProbe:
            exec:
              command:
                - /opt/keelson/node_modules/.bin/node
                - /opt/keelson/dist/npm/health-probe.js
                - "7443"
            periodSeconds: 15
            timeoutSeconds: 15
            failureThreshold: 2
          livenessProbe:
            exec:
              command:
                - /opt/keelson/node_modules/.bin/node
                - /opt/keelson/dist/npm/health-probe.js
                - "7443"
            periodSeconds: 30
            timeoutSeconds: 30
            failureThreshold: 4
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          volumeMounts:
            - name: state
              mountPath: /var/lib/keelson
            - name: etcd-tls
              mountPath: /etc/keelson/etcd
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: etcd-tls
          secret:
            secretName: keelson-etcd
            # The containers are not root.
            defaultMode: 0444
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        storageClassName: keelson-coordinator
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 16Gi
