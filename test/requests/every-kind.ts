/** Fills a test cluster with a resource of every kind. */
import type { TestCluster } from './cluster.ts'
import { EXTERNAL, network, nic, vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 2 }
const DISKS = ['root', 'logs', 'swap'].map((name) => ({ name, newVolume: { spec: SIZE } }))
const PORTS = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
const PUBLIC_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`

const OF_ADMINISTRATOR: Readonly<Record<string, object>> = {
  CreateStorageClass: { name: 'gold', spec: { replicas: 2 } },
  CreateHardwareProfile: { name: 'small', spec: { description: 'one socket' } },
  CreateNetwork: network('uplink', '203.0.113', { ...EXTERNAL, sharedWithChildren: true }),
  CreateBridge: { name: 'br9', spec: { node: 'n0' } },
  CreateNotificationTarget: { name: 'ops', spec: { url: 'http://127.0.0.1:1' } },
  CreateBackupTarget: { name: 'nas', spec: { location: '/mnt/backups' } },
  SetBackupTargetSecrets: { name: 'nas', recoveryKey: 'a'.repeat(64) },
  CreateImage: {
    name: 'os',
    spec: { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), private: false },
  },
}

const OF_TENANT: Readonly<Record<string, object>> = {
  CreateNetwork: network('lan', '10.1.0'),
  CreateVolume: { name: 'data', spec: SIZE },
  CreateSnapshot: { name: 'monday', volume: 'data' },
  CreateBackup: { name: 'monday', volume: 'data' },
  CreateVirtualMachine: vm('web', {
    ...nic('lan'),
    disks: DISKS,
    runPolicy: 'RUN_POLICY_HALTED',
    cloudInit: { userData: '#!/bin/sh\n' },
  }),
  CreateVmSnapshot: { name: 'monday', virtualMachine: 'web' },
  CreateRouter: { name: 'edge', spec: { networks: ['lan'] } },
  CreateSecurityGroup: { name: 'web', spec: { rules: [{ groups: ['web'] }] } },
  CreateLoadBalancer: { name: 'front', spec: { router: 'edge', network: 'lan', ports: PORTS } },
  CreateFloatingIp: { name: 'www', spec: { network: 'uplink', virtualMachine: 'web' } },
  CreateSshKey: { name: 'ada', spec: { publicKey: PUBLIC_KEY } },
  CreateSchedule: {
    name: 'yearly',
    spec: { action: 'SCHEDULE_ACTION_SNAPSHOT', keepLast: 1, cron: '0 0 1 7 *' },
  },
}

/** The tenant "shop" must exist, and gets all that a tenant can create. */
export async function createEveryKind({ call, wait }: TestCluster): Promise<void> {
  for (const [method, request] of Object.entries(OF_ADMINISTRATOR)) await call(method, request)

  for (const [method, request] of Object.entries(OF_TENANT)) {
    await call(method, request, 'shop')
    await wait(2)
  }
}
