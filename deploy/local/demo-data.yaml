# Example tenants, networks, volumes and VMs for the simulated nodes of `make demo`.
# `make demo-data` applies this file; edit it and apply it again to see what changes.
tenants:
  - meta: { name: shop }
    spec:
      quota: { cpuMillis: 64000, memoryBytes: 256GiB, storageBytes: 2TiB }
  - meta: { name: analytics }
    spec:
      quota: { cpuMillis: 96000, memoryBytes: 512GiB, storageBytes: 4TiB }
---
networks:
  - meta: { name: shop-lan, tenant: shop }
    spec:
      kind: geneve
      subnets: [{ cidr: 10.10.0.0/24 }]
  - meta: { name: analytics-lan, tenant: analytics }
    spec:
      kind: geneve
      subnets: [{ cidr: 10.20.0.0/24 }]
---
volumes:
  - meta: { name: shop-web-1-root, tenant: shop }
    spec: { sizeBytes: 20GiB, replicas: 2 }
  - meta: { name: shop-web-2-root, tenant: shop }
    spec: { sizeBytes: 20GiB, replicas: 2 }
  - meta: { name: shop-db-root, tenant: shop }
    spec: { sizeBytes: 200GiB, replicas: 3 }
  - meta: { name: analytics-worker-1-root, tenant: analytics }
    spec: { sizeBytes: 100GiB, replicas: 2 }
  - meta: { name: analytics-worker-2-root, tenant: analytics }
    spec: { sizeBytes: 100GiB, replicas: 2 }
  - meta: { name: analytics-archive, tenant: analytics }
    spec: { sizeBytes: 400GiB, replicas: 3 }
---
virtualMachines:
  - meta: { name: shop-web-1, tenant: shop, labels: { app: web } }
    spec:
      compute: { vcpus: 4, memoryBytes: 8GiB }
      disks: [{ name: root, volume: shop-web-1-root }]
      interfaces: [{ name: eth0, network: shop-lan }]
  - meta: { name: shop-web-2, tenant: shop, labels: { app: web } }
    spec:
      compute: { vcpus: 4, memoryBytes: 8GiB }
      disks: [{ name: root, volume: shop-web-2-root }]
      interfaces: [{ name: eth0, network: shop-lan }]
  - meta: { name: shop-db, tenant: shop, labels: { app: database } }
    spec:
      compute: { vcpus: 16, memoryBytes: 64GiB }
      disks: [{ name: root, volume: shop-db-root }]
      interfaces: [{ name: eth0, network: shop-lan }]
  - meta: { name: analytics-worker-1, tenant: analytics, labels: { app: worker } }
    spec:
      compute: { vcpus: 16, memoryBytes: 64GiB }
      disks: [{ name: root, volume: analytics-worker-1-root }]
      interfaces: [{ name: eth0, network: analytics-lan }]
  - meta: { name: analytics-worker-2, tenant: analytics, labels: { app: worker } }
    spec:
      compute: { vcpus: 16, memoryBytes: 64GiB }
      disks: [{ name: root, volume: analytics-worker-2-root }]
      interfaces: [{ name: eth0, network: analytics-lan }]
