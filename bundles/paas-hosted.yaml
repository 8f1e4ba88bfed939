description: Databases, monitoring and tenants on a hosted Kubernetes cluster.
from: paas-full
components:
  fluxcd-operator: {}
  fluxcd: {}
  cert-manager: {}
  cert-manager-issuers: {}
  metrics-server: {}
  prometheus-operator-crds: {}
  victoria-metrics-operator: {}
  grafana-operator: {}
  monitoring-agents: {}
  loki: {}
  goldpinger: {}
  vertical-pod-autoscaler-crds: {}
  vertical-pod-autoscaler: {}
  postgres-operator: {}
  postgres-backups: {}
  mariadb-operator: {}
  kafka-operator: {}
  clickhouse-operator: {}
  rabbitmq-operator: {}
  redis-operator: {}
  mongodb-operator: {}
  opensearch-operator: {}
  etcd-operator-crds: {}
  etcd-operator: {}
  objectstorage-controller: {}
  seaweedfs: {}
  haproxy-ingress: {}
  snapshot-controller: { when: 'settings["keelson-registry"] != ""' }
  keelson: {}
  velero: {}
  external-dns: {}
  external-secrets-operator: {}
  telepresence: {}
