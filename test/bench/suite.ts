/**
 * `suite.ts NAME`: measures one suite in this tree and writes what it found to stdout, as JSON.
 * Nothing else is loaded: an older version lacks what other suites measure.
 */
import { type Measured, type Note, short } from './figures.ts'

const SUITES: Readonly<Record<string, () => Promise<(note: Note) => Promise<void>>>> = {
  agent: async () => (await import('./agent.ts')).benchAgent,
  apps: async () => (await import('./apps.ts')).benchApps,
  archive: async () => (await import('./archive.ts')).benchArchive,
  backups: async () => (await import('./backups.ts')).benchBackups,
  maintenance: async () => (await import('./maintenance.ts')).benchMaintenance,
  schedule: async () => (await import('./schedule.ts')).benchSchedule,
  imports: async () => (await import('./imports.ts')).benchImports,
  restores: async () => (await import('./restores.ts')).benchRestores,
  'sparse-restore': async () => (await import('./backups.ts')).benchSparseRestore,
  console: async () => (await import('./console.ts')).benchConsole,
  calls: async () => (await import('./calls.ts')).benchCalls,
  cli: async () => (await import('./cli.ts')).benchCli,
  coordinators: async () => (await import('./coordinators.ts')).benchCoordinators,
  audit: async () => (await import('./creates.ts')).benchAudit,
  creates: async () => (await import('./creates.ts')).benchCreates,
  decisions: async () => (await import('./placement-scale.ts')).benchDecisions,
  packing: async () => (await import('./placement/packing.ts')).benchPacking,
  storage: async () => (await import('../lab/bench/main.ts')).benchStorage,
  hosts: async () => (await import('./scale/main.ts')).benchHosts,
  'many-volumes': async () => (await import('./creates.ts')).benchManyVolumes,
  joining: async () => (await import('./scale/joining.ts')).benchJoining,
  kubernetes: async () => (await import('./kubernetes.ts')).benchKubernetes,
  limits: async () => (await import('./limits.ts')).benchLimits,
  lists: async () => (await import('./lists.ts')).benchLists,
  machines: async () => (await import('./machines.ts')).benchMachines,
  'many-machines': async () => (await import('./many-machines.ts')).benchManyMachines,
  'disk-move': async () => (await import('./disk-move.ts')).benchDiskMove,
  'thin-move': async () => (await import('../lab/bench/thin-move.ts')).benchThinMove,
  migration: async () => (await import('./migration.ts')).benchMigration,
  networks: async () => (await import('./networks.ts')).benchNetworks,
  'noisy-tenant': async () => (await import('./noisy-tenant.ts')).benchNoisyTenant,
  orders: async () => (await import('./kubernetes-apps.ts')).benchOrders,
  oversized: async () => (await import('./oversized.ts')).benchOversized,
  quotas: async () => (await import('./tenants.ts')).benchQuotas,
  restart: async () => (await import('./kubernetes-restart.ts')).benchRestart,
  store: async () => (await import('./volumes.ts')).benchStore,
  transit: async () => (await import('./transit/main.ts')).benchTransit,
  volumes: async () => (await import('./volumes.ts')).benchVolumes,
}

const found: Measured[] = []
const [, , name = ''] = process.argv
if (!Object.hasOwn(SUITES, name)) {
  const known = Object.keys(SUITES).sort().join(', ')
  process.stderr.write(`error: there is no suite "${name}"; there are ${known}\n`)
  process.exit(2)
}

const measure = await SUITES[name]!()
await measure((measured) => {
  found.push(measured)
  process.stderr.write(`  ${measured.name}: ${short(measured.value)} ${measured.unit}\n`)
})
process.stdout.write(`${JSON.stringify(found)}\n`)
