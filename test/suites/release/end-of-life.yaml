# When upstream support ends for each pinned release line, by the file with the pin.
# `pin` is a text in that file. `ends` is null if the project has announced no date.
# The dates are from https://endoflife.date (MIT License).
cli/src/servers/platform/pins.ts:
  - { name: Kubernetes, pin: v1.36., ends: 2027-06-28 }
  - { name: containerd, pin: v2.3., ends: 2028-04-30 }
  - { name: runc, pin: v1.4., ends: null }
  - { name: CNI plugins, pin: v1.9., ends: null }
  - { name: etcd, pin: v3.6., ends: null }
  - { name: Helm, pin: v3.22., ends: null }
cli/src/commands/talos/init/machine-config.ts:
  - { name: Kubernetes for Talos 1.10, pin: v1.33., ends: 2026-06-28 }
  - { name: Kubernetes for Talos 1.11, pin: v1.34., ends: 2026-10-27 }
  - { name: Kubernetes for Talos 1.12, pin: v1.35., ends: 2027-02-28 }
bundles/paas-full.yaml:
  - { name: cert-manager, pin: v1.20., ends: null }
bundles/apps/clickhouse.yaml:
  # An estimate: upstream supports only the last three monthly releases.
  - { name: ClickHouse, pin: 24.9., ends: 2024-12-31 }
bundles/apps/ferretdb.yaml:
  - { name: FerretDB, pin: 2.4., ends: null }
bundles/apps/http-cache.yaml:
  - { name: HAProxy, pin: "3.2-", ends: 2030-04-01 }
bundles/apps/ingress.yaml:
  - { name: Traefik, pin: v3.7., ends: null }
bundles/apps/kubernetes.yaml:
  - { name: Tenant Kubernetes, pin: 1.35., ends: 2027-02-28 }
  - { name: Tenant Kubernetes, pin: 1.34., ends: 2026-10-27 }
  - { name: Tenant Kubernetes, pin: 1.33., ends: 2026-06-28 }
  - { name: Tenant Kubernetes, pin: 1.32., ends: 2026-02-28 }
  - { name: Tenant Kubernetes, pin: 1.31., ends: 2025-11-11 }
bundles/apps/mariadb.yaml:
  - { name: MariaDB, pin: 11.8., ends: 2028-06-04 }
  - { name: MariaDB, pin: 11.4., ends: 2029-05-29 }
  - { name: MariaDB, pin: 10.11., ends: 2028-02-16 }
  - { name: MariaDB, pin: 10.6., ends: 2026-07-06 }
bundles/apps/mongodb.yaml:
  - { name: MongoDB, pin: 8.0., ends: 2029-10-31 }
  - { name: MongoDB, pin: 7.0., ends: 2027-08-31 }
  - { name: MongoDB, pin: 6.0., ends: 2025-07-31 }
bundles/apps/nats.yaml:
  - { name: NATS, pin: 2.11., ends: null }
bundles/apps/opensearch.yaml:
  - { name: OpenSearch, pin: 3.0., ends: null }
  - { name: OpenSearch, pin: 2.11., ends: null }
  - { name: OpenSearch, pin: 1.3., ends: 2025-05-06 }
bundles/apps/postgres.yaml:
  - { name: PostgreSQL, pin: "18.", ends: 2030-11-14 }
  - { name: PostgreSQL, pin: "17.", ends: 2029-11-08 }
  - { name: PostgreSQL, pin: "16.", ends: 2028-11-09 }
  - { name: PostgreSQL, pin: "15.", ends: 2027-11-11 }
  - { name: PostgreSQL, pin: "14.", ends: 2026-11-12 }
  - { name: PostgreSQL, pin: "13.", ends: 2025-11-13 }
bundles/apps/rabbitmq.yaml:
  - { name: RabbitMQ, pin: 4.2., ends: 2026-07-31 }
  - { name: RabbitMQ, pin: 4.1., ends: 2026-01-30 }
  - { name: RabbitMQ, pin: 4.0., ends: 2025-04-15 }
  - { name: RabbitMQ, pin: 3.13., ends: 2024-09-17 }
bundles/apps/redis.yaml:
  - { name: Redis, pin: 8.4., ends: null }
  - { name: Redis, pin: 7.4., ends: 2029-12-01 }
