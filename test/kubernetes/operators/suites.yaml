# What the operator suites cover. test/README.md explains the fields.
# After a change, run `make test-status`.

- integration: Managed apps
  suites: [apps, app-backups, clickhouse, kafka, redis, upgrade]
  real: Operators, servers, clients
  simulated: ClickHouse Keeper
  versions: [kubernetes]
  leavesOut: Upstream images, volume growth, Qdrant, the MongoDB and OpenSearch operators

- integration: Shared services
  suites: [ingress, services]
  real: COSI, Traefik, ingress-nginx, VictoriaMetrics
  versions: [kubernetes]
  leavesOut: Grafana

- integration: Bundles, Helm chart
  suites: [bundles, bundle-charts, keelson-chart]
  real: Helm 3, Flux 2.8
  versions: [kubernetes]
  leavesOut: Helm 4; running any bundle but `distro-hosted`

- integration: Open vSwitch in a pod
  suites: [pod-agent]
  real: Open vSwitch, Keelson's images and chart
  versions: [kubernetes]
  leavesOut: Talos, the kernel datapath, Kube-OVN's Open vSwitch

- integration: Platform network
  suites: [network]
  real: Kube-OVN 1.15, Multus 4.3, MetalLB 0.16
  versions: [kubernetes]
  leavesOut: Cilium, BGP, a second node

- integration: KubeVirt
  suites: [kubevirt]
  real: KubeVirt 1.8.4, CDI 1.64
  simulated: agents, DRBD
  versions: [kubernetes]
  leavesOut: Guest networking, backup data

- integration: Tenant clusters
  suites: [tenant-cluster]
  real: Cluster API 1.10, Kamaji, Traefik, the load balancer controller
  simulated: worker image, MetalLB
  versions: [kubernetes]
  leavesOut: Add-ons, the autoscaler, the upgrade of a worker

- integration: Single sign-on
  suites: [keycloak]
  real: Keycloak 26.5
  versions: [chromium]
  leavesOut: Other providers
