/** A cluster in which every kind of reference names one tenant, node, VM and volume. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { admitOidcSettings } from '../../coordinator/src/kinds/cluster/oidc/admit.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, nic, vm } from './examples.ts'

/** The names that are reused. No other text in the store contains them as a word. */
export const NAMES = { tenant: 'acme', node: 'n3', virtualMachine: 'erp', volume: 'books' } as const

/** A small volume. */
export const SIZE = { sizeBytes: 2 ** 20 } as const

const HALTED = { runPolicy: 'RUN_POLICY_HALTED' }
const YEARLY = { cron: '0 0 29 2 *', target: 'nas', keepLast: 1 }
const PORTS = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
const ROOT = { name: 'root', volume: 'own' }

/** A request for each resource that a tenant can own, in the order of creation. */
export const OWNED: Readonly<Record<string, object>> = {
  Network: network('own', '10.2.0'),
  Router: { spec: { networks: ['own'], peers: ['edge'] } },
  SecurityGroup: { spec: {} },
  LoadBalancer: { spec: { router: 'own', network: 'own', ports: PORTS } },
  SshKey: { spec: { publicKey: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}` } },
  Volume: { spec: SIZE },
  Snapshot: { volume: 'own' },
  VirtualMachine: vm('own', { ...HALTED, ...nic('own'), disks: [ROOT] }),
  FloatingIp: { spec: { network: 'out', virtualMachine: 'own' } },
  VmSnapshot: { virtualMachine: 'own' },
  Backup: { virtualMachine: 'own' },
  Image: { spec: { volume: 'own' } },
  Schedule: { spec: YEARLY },
}

function apartFrom(target: string, ...names: string[]): object {
  return {
    target: `AFFINITY_TARGET_${target}`,
    names,
    relation: 'RULE_RELATION_APART',
    strength: 'RULE_STRENGTH_PREFERRED',
  }
}

export async function startReferringCluster(): Promise<BackupCluster> {
  const cluster = await startBackupCluster(undefined, 1, ['volumeExport'])
  await referToWorkloads(cluster)
  await referToTenant(cluster)
  await referToNode(cluster)

  const affinities = [
    apartFrom('TENANT', 'acme'),
    apartFrom('VIRTUAL_MACHINE', 'erp', 'acme/own'),
    apartFrom('VOLUME', 'books', 'acme/own'),
  ]

  const rules = { affinities, excludedNodes: ['n3'] }
  await cluster.call('CreateVirtualMachine', vm('neighbor', { rules }))
  await cluster.call('CreateVolume', { name: 'neighbor', spec: { ...SIZE, rules } })
  return cluster
}

async function referToWorkloads({ call, run }: BackupCluster): Promise<void> {
  await call('CreateNetwork', network('out', '192.0.2', { ...EXTERNAL, sharedWithChildren: true }))
  await call('CreateNetwork', network('lan', '10.1.0'))
  await call('CreateStorageClass', { name: 'single', spec: { replicas: 1 } })
  await call('CreateVolume', { name: 'books', spec: { ...SIZE, nodes: ['n0'] } })
  await call('CreateSnapshot', { name: 'first', volume: 'books' })
  await run('RollbackSnapshot', { snapshot: 'first', requestId: 'deploy' })
  await run('CreateBackup', { name: 'of-volume', volume: 'books' })

  const disks = [
    { name: 'root', newVolume: { name: 'system', spec: SIZE } },
    { name: 'data', volume: 'books', readOnly: true },
  ]

  await call('CreateVirtualMachine', { ...vm('erp', { ...nic('lan'), disks }), labels: {} })

  const exit = { network: 'out', floatingAddresses: [{ virtualMachine: 'erp' }] }
  const routes = [{ destination: '10.30.0.0/16', virtualMachine: 'erp' }]
  await call('CreateRouter', {
    name: 'edge',
    spec: { networks: ['lan'], exit, routes, peers: ['acme/own'] },
  })
  await run('CreateVmSnapshot', { name: 'first', virtualMachine: 'erp' })
  await run('CreateBackup', { name: 'of-vm', virtualMachine: 'erp' })
}

async function referToTenant({ call, run, term }: BackupCluster): Promise<void> {
  for (const name of ['acme', 'acme-dev', 'other']) {
    await call('CreateTenant', tenantRequest(name))
  }

  for (const [message, request] of Object.entries(OWNED)) {
    await run(`Create${message}`, { name: 'own', ...request }, 'acme')
  }

  await call('CreateUserToken', { user: 'ada', role: 'ROLE_ADMIN', tenant: 'acme' })
  await call('SetPolicy', {
    policy: { scope: 'POLICY_SCOPE_TENANT', name: 'acme', cpuOvercommitPercent: 200 },
  })
  await call('CreateSchedule', { name: 'one', spec: { ...YEARLY, sourceTenants: ['acme'] } })
  await call('CreateSchedule', {
    name: 'two',
    spec: { ...YEARLY, sourceTenants: ['acme', 'other'] },
  })

  const settings = admitOidcSettings({
    issuer: 'https://id.test',
    clientId: 'keelson',
    issuerCaPem: '',
    scopes: [],
    usernameClaim: '',
    groupsClaim: '',
    groups: [{ name: 'customers', role: 'admin', tenant: 'acme' }],
    sessionSeconds: 0,
  })

  const { admission, pipeline } = term()
  const fields = { settings, clientSecret: '', flowKey: '', dryRun: false }
  await pipeline.submit(admission.plain('SetOidcSettings', 'user/admin', fields))
}

async function referToNode({ call, run }: BackupCluster): Promise<void> {
  await call('CreateJoinToken', { node: 'n3' })
  await call('CreateBridge', { name: 'br-vms', spec: { node: 'n3' } })
  await call('CreateVolume', { name: 'pair', spec: { ...SIZE, replicas: 2, nodes: ['n2', 'n3'] } })
  await run('CreateSnapshot', { name: 'pair', volume: 'pair' })

  for (const name of ['running', 'stopped']) {
    await call('CreateVirtualMachine', vm(name, { ...nic('lan'), rules: { nodes: ['n3'] } }))
  }

  await call('UpdateVirtualMachine', { name: 'stopped', ...HALTED })
}
