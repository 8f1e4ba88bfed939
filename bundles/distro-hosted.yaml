description: Flux and certificates on a hosted Kubernetes cluster, with optional operators.
from: paas-full
components:
  fluxcd-operator: {}
  fluxcd: {}
  cert-manager: {}
  snapshot-controller: { when: 'settings["keelson-registry"] != ""' }
  keelson: {}
  cert-manager-issuers: &optional { optional: true }
  metrics-server: *optional
  prometheus-operator-crds: *optional
  victoria-metrics-operator: *optional
  grafana-operator: *optional
  monitoring-agents: *optional
  loki: *optional
  vertical-pod-autoscaler-crds: *optional
  postgres-operator: *optional
  postgres-backups: *optional
  mariadb-operator: *optional
  kafka-operator: *optional
  clickhouse-operator: *optional
  rabbitmq-operator: *optional
  redis-operator: *optional
  mongodb-operator: *optional
  opensearch-operator: *optional
  etcd-operator-crds: *optional
  etcd-operator: *optional
  haproxy-ingress: *optional
  velero: *optional
  external-dns: *optional
  external-secrets-operator: *optional
  telepresence: *optional
