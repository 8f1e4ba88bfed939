# Every kind, each before the resources it needs, with sets unsorted and defaults left out.
vmSnapshot: { meta: { name: fresh }, spec: { virtualMachine: template } }
schedules:
  - {
      meta: { name: leap },
      spec: { cron: "0  2 29 2 *", target: nas, sourceTenants: [shop], keepLast: 2 },
    }
  - meta: { name: hourly, tenant: shop }
    spec: { action: Snapshot, cron: "@hourly", keepDaily: 1, suspended: true }
backupTarget: { meta: { name: nas }, spec: { location: /mnt/backups/ } }
snapshots:
  - { meta: { name: nightly }, spec: { volume: data } }
  - { meta: { name: installed }, spec: { volume: web-root } }
floatingIp:
  meta: { name: db, tenant: shop }
  spec: { network: public, address: 192.0.2.77, virtualMachine: db }
loadBalancer:
  meta: { name: front, tenant: shop }
  spec:
    router: edge
    machineSelector: tier=web
    ports: [{ protocol: tcp, port: 443 }, { protocol: tcp, port: 80, targetPort: 8080 }]
router:
  meta: { name: edge, tenant: shop }
  spec:
    networks: [lan, backend]
    exit: { network: public, floatingAddresses: [{ virtualMachine: web, address: 192.0.2.2 }] }
    routes: [{ destination: 10.30.0.0/16, virtualMachine: web }]
virtualMachines:
  - meta: { name: template, tenant: shop }
    spec:
      runPolicy: halted
      compute: { vcpus: 1, memoryBytes: 1GiB }
      disks: [{ name: root, newVolume: { spec: { sizeBytes: 8MiB, storageClass: gold } } }]
  - meta: { name: db, tenant: shop, labels: { tier: db } }
    spec:
      compute: &small { vcpus: 1, memoryBytes: 1GiB }
      disks: [{ name: data, volume: data }]
      interfaces: [{ name: eth0, network: lan }]
      rules: { affinities: [{ target: virtual-machine, names: [web], relation: apart }] }
  - meta: { name: web, tenant: shop, labels: { tier: web } }
    spec:
      compute: { <<: *small, tpm: true, firmware: uefi-secure-boot, headless: "false" }
      disks:
        [{ name: root, newVolume: { spec: { sizeBytes: 3GB, storageClass: gold, image: os } } }]
      interfaces:
        - {
            name: eth0,
            network: lan,
            macAddress: "52:54:00:AB:CD:EF",
            ipAddresses: ["FD00:0::9", 10.1.0.2],
          }
      cloudInit: { userData: "\n#cloud-config\npackages: [nginx]\n" }
volumes:
  - { meta: { name: again, tenant: shop }, spec: { sourceSnapshot: nightly } }
  - { meta: { name: data, tenant: shop }, spec: { sizeBytes: 1GB, storageClass: gold } }
  - { meta: { name: web-root, labels: { backup: daily } }, spec: { sizeBytes: 4GiB } }
notificationTargets:
  - meta: { name: monitor }
    spec: { url: "http://127.0.0.1:1", heartbeatSeconds: 86400 }
sshKeys:
  - meta: { name: laptop }
    spec:
      publicKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
securityGroups:
  - meta: { name: web, tenant: shop }
    spec: { machineSelector: tier=web, rules: [{ direction: egress, groups: [db] }] }
  - meta: { name: db, tenant: shop }
    spec: { machineSelector: tier=db, rules: [{ protocol: tcp, fromPort: 5432, groups: [web] }] }
networks:
  - meta: { name: lan, tenant: shop }
    spec:
      domain: Shop.Internal
      subnets:
        - { cidr: 10.1.0.0/24, gateway: 10.1.0.1, dhcp: {} }
        - { cidr: "FD00:0::/64", gateway: "fd00::0001" }
  - meta: { name: backend, tenant: shop }
    spec: { subnets: [{ cidr: 10.2.0.0/24, gateway: 10.2.0.1 }], ipv6From: public, slaac: true }
  - meta: { name: public }
    spec:
      kind: flat
      physicalNetwork: public
      bridgeMappings: [{ bridge: bond0 }]
      sharedWithChildren: true
      subnets:
        - { cidr: 192.0.2.0/24, gateway: 192.0.2.1 }
        - { cidr: "2001:db8::/64", gateway: "2001:db8::1" }
      routedRanges: ["2001:DB8:100::/48"]
      bgp: { asn: 64512, peers: [{ address: 192.0.2.1, asn: 64500 }] }
image:
  meta: { name: os }
  spec:
    # Simulated nodes download nothing.
    url: HTTP://127.0.0.1/os.qcow2
    sha256: ABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABAB
tenants:
  - { meta: { name: shop-test }, spec: { parent: shop, quota: { cpuMillis: 1000 } } }
  - { meta: { name: shop }, spec: { quota: { cpuMillis: 8000 }, allowedStorageClasses: [gold] } }
storageClass: { meta: { name: gold }, spec: { replicas: 2, replication: { protocol: c } } }
storagePools:
  - { meta: { name: local }, spec: { node: sim-a-01, kind: file-thin, path: /pool/ } }
  - { meta: { name: local }, spec: { node: sim-b-01, kind: file-thin, path: /pool/ } }
bridge: { meta: { name: br-vms }, spec: { node: sim-a-01 } }
node:
  meta: { name: sim-c-01, labels: { spare: "yes" } }
  spec: { profile: edge, taints: [{ key: spare, effect: PreferNoSchedule }] }
hardwareProfiles:
  - { meta: { name: edge }, spec: { extends: site } }
  - { meta: { name: site }, spec: { description: Any server of this site } }
