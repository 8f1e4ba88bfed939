/**
 * What needs a person. Decided here alone: the command line, metrics, alerts and whoever else asks
 * show the same list. Pure.
 */

import {
  CONFORMANT,
  type Condition,
  type Finding,
  HAS_SPACE,
  type Node,
  plural,
  SOUND,
  type StoragePool,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { poolId, type StateView, usedBy } from '../state/index.ts'
import { type Case, createFinder, type Found } from './cases.ts'
import { casesInHardware } from './hardware.ts'
import { invalidRecords } from './invalid-records.ts'
import { networkTroubles } from './networks.ts'
import { recoveryTroubles } from './recovery.ts'
import { syncTrouble } from './sync.ts'
import { type Trouble, withCases } from './trouble.ts'

/** What the state does not tell. */
export interface Surroundings {
  readonly now: number
  /** When the cluster's authority ends. */
  readonly caExpiresAt: number
  /** Servers of the store, with what is wrong with them. */
  readonly members: readonly { readonly endpoint: string; readonly problem: string }[]
  /** What the coordinator does by itself, with why that fails. */
  readonly controllers: readonly { readonly name: string; readonly lastError: string }[]
  /** Records that cannot be exchanged with their nodes. */
  readonly syncFaults?: readonly Case[]
}

const SHOWN = 10
const DAY_MS = 24 * 3_600_000
/** Replacing an authority takes planning. */
const AUTHORITY_MS = 90 * DAY_MS
/** Who makes one each week is never told. */
const BACKUP_DAYS = 7
/** Part of a quota from which on its tenant should ask for more. */
const NEARLY = 0.9

/** What is wrong with a host, in the word of its finding. */
export interface HostTrouble {
  readonly reason: string
  readonly message: string
}

/** The most urgent trouble of each host that has one, its pools included. */
export function hostsInTrouble(state: StateView): ReadonlyMap<string, HostTrouble> {
  const found = new Map<string, HostTrouble>()
  const troubles = [...hostTroubles(state), ...poolTroubles(state)]
  for (const { cases, reason } of inOrder(troubles))
    for (const { message = '', subject } of cases) {
      const [, node = ''] = subject.split('/')
      if (!found.has(node)) found.set(node, { reason, message })
    }
  return found
}

/** All of them, the most urgent first. */
export function findingsOf(state: StateView, around: Surroundings): readonly Finding[] {
  const troubles = [
    ...hostTroubles(state),
    ...storageTroubles(state),
    ...machineTroubles(state),
    ...networkTroubles(state),
    ...clusterTroubles(state, around),
    ...tenantTroubles(state),
    ...recoveryTroubles(state),
    invalidRecords(state),
    syncTrouble(around.syncFaults ?? []),
  ]
  return inOrder(troubles.filter(({ cases }) => cases.length > 0)).map(findingOf)
}

function inOrder(troubles: readonly Trouble[]): readonly Trouble[] {
  const isNow = ({ urgency }: Trouble) => urgency === 'Now'
  return [...troubles.filter(isNow), ...troubles.filter((trouble) => !isNow(trouble))]
}

function findingOf(trouble: Trouble): Finding {
  const { cases, command, commandOfMany = command, effect, many, one, reason, urgency } = trouble
  const [first] = cases
  const name = first?.name ?? first?.subject.slice(first.subject.indexOf('/') + 1) ?? ''
  const isOne = cases.length === 1
  const times = cases.flatMap(({ since }) => since ?? [])
  return {
    reason,
    urgency,
    count: cases.length,
    summary: isOne ? one.replace('{}', () => name) : many.replace('{}', String(cases.length)),
    effect: effect?.() ?? first?.message ?? '',
    subjects: cases.slice(0, SHOWN).map(({ subject }) => subject),
    command: (isOne ? command : commandOfMany).replace('{}', () => name),
    ...(times.length > 0 && { since: Math.min(...times) }),
  }
}

/** The case of a record with a condition that does not hold. */
function failing(
  reason: string,
  type: string,
  subject: string,
  conditions: readonly Condition[],
): Found {
  const condition = conditions.find((one) => one.type === type && one.status === 'False')
  if (!condition) return []
  const { lastTransitionAt: since, message } = condition
  return [[reason, { subject, since, message }]]
}

const casesOfNodes = createFinder<Node>(({ meta, status }) => {
  const { conditions, offlineSince: since, phase } = status
  const subject = `node/${meta.name}`
  return [
    ...(phase === 'Offline' ? ([['HostOffline', { subject, since }]] as const) : []),
    ...failing('HostUnsound', SOUND, subject, conditions),
    ...failing('HostDeviates', CONFORMANT, subject, conditions),
  ]
})

const casesOfPools = createFinder<StoragePool>(({ meta, spec, status: { conditions } }) => {
  const subject = `pool/${poolId(spec.node, meta.name)}`
  return [
    ...failing('PoolUnsound', SOUND, subject, conditions),
    ...failing('PoolFull', HAS_SPACE, subject, conditions),
  ]
})

const casesOfVolumes = createFinder<Volume>(({ meta, status: { phase } }) =>
  phase === 'Failed' || phase === 'Degraded'
    ? [[`Volume${phase}`, { subject: `volume/${meta.name}` }]]
    : [],
)

const casesOfMachines = createFinder<VirtualMachine>(({ meta, status }) =>
  status.phase === 'Failed' ? [['MachineFailed', { subject: `vm/${meta.name}` }]] : [],
)

function hostTroubles(state: StateView): readonly Trouble[] {
  const cases = casesOfNodes(state.nodes)
  const ofHosts = withCases(cases, [
    {
      reason: 'HostOffline',
      urgency: 'Now',
      one: '{} is offline',
      many: '{} nodes are offline',
      command: 'keelson node show {}',
      commandOfMany: 'keelson node list',
      effect: () => effectOfOffline(state, cases.get('HostOffline')!),
    },
    {
      reason: 'HostUnsound',
      urgency: 'Now',
      one: '{} has failing hardware',
      many: '{} nodes have failing hardware',
      command: 'keelson node hardware {}',
      commandOfMany: 'keelson node list',
    },
    {
      reason: 'HostDeviates',
      urgency: 'Soon',
      one: '{} deviates from its hardware profile',
      many: '{} nodes deviate from their hardware profiles',
      command: 'keelson node hardware {} --diff @profile',
      commandOfMany: 'keelson node list',
    },
  ])
  const ofHardware = withCases(casesInHardware(state.inventory), [
    {
      reason: 'PartSuspect',
      urgency: 'Soon',
      one: '{} has a hardware warning',
      many: '{} nodes have hardware warnings',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section health',
    },
    {
      reason: 'LinkDown',
      urgency: 'Soon',
      one: '{} has lost a link',
      many: '{} nodes have lost links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section nics',
    },
    {
      reason: 'LinkUnsteady',
      urgency: 'Soon',
      one: '{} has a flapping link',
      many: '{} nodes have flapping links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section health',
    },
    {
      reason: 'OneSwitch',
      urgency: 'Soon',
      one: '{} has no switch redundancy',
      many: '{} nodes have no switch redundancy',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section nics',
    },
  ])
  return [...ofHosts, ...ofHardware]
}

/** What was said of a state, for as long as that is as it was. */
const SAID = new WeakMap<StateView, { readonly revision: number; readonly effect: string }>()

function effectOfOffline(state: StateView, cases: readonly Case[]): string {
  const { revision } = state
  const said = SAID.get(state)
  if (said?.revision === revision) return said.effect
  const effect = onHosts(state, cases)
  SAID.set(state, { revision, effect })
  return effect
}

function onHosts({ hosts }: StateView, cases: readonly Case[]): string {
  const volumes = new Set<string>()
  let machineCount = 0
  for (const { subject } of cases) {
    const node = subject.slice(subject.indexOf('/') + 1)
    for (const id of hosts.volumesOn(node)) volumes.add(id)
    machineCount += hosts.machinesOn(node).size
  }
  return `${plural(volumes.size, 'volume')} and ${plural(machineCount, 'VM')} are affected`
}

function storageTroubles(state: StateView): readonly Trouble[] {
  const cases = casesOfVolumes(state.volumes)
  const effectOf = (reason: string) => () => copiesOf(state, cases.get(reason)![0]!)
  const [failed, degraded] = withCases(cases, [
    {
      reason: 'VolumeFailed',
      urgency: 'Now',
      one: 'Volume {} is unavailable',
      many: '{} volumes are unavailable',
      command: 'keelson volume show {}',
      commandOfMany: 'keelson volume list',
      effect: effectOf('VolumeFailed'),
    },
    {
      reason: 'VolumeDegraded',
      urgency: 'Soon',
      one: 'Volume {} is degraded',
      many: '{} volumes are degraded',
      command: 'keelson volume show {}',
      commandOfMany: 'keelson volume list',
      effect: effectOf('VolumeDegraded'),
    },
  ])
  return [failed!, ...poolTroubles(state), degraded!]
}

function copiesOf({ volumes }: StateView, { subject }: Case): string {
  const { replicas } = volumes.get(subject.slice(subject.indexOf('/') + 1))!.status
  const good = replicas.filter(({ phase }) => phase === 'Ready').length
  return `${good} of ${replicas.length} replicas are healthy`
}

function poolTroubles(state: StateView): readonly Trouble[] {
  return withCases(casesOfPools(state.pools), [
    {
      reason: 'PoolUnsound',
      urgency: 'Now',
      one: 'Pool {} has a failing disk',
      many: '{} pools have failing disks',
      command: 'keelson disk list --troubled',
    },
    {
      reason: 'PoolFull',
      urgency: 'Now',
      one: 'Pool {} is running out of space',
      many: '{} pools are running out of space',
      command: 'keelson placement rebalance plan',
    },
  ])
}

function machineTroubles(state: StateView): readonly Trouble[] {
  return withCases(casesOfMachines(state.virtualMachines), [
    {
      reason: 'MachineFailed',
      urgency: 'Now',
      one: 'VM {} has failed',
      many: '{} VMs have failed',
      command: 'keelson vm show {}',
      commandOfMany: 'keelson vm list',
    },
  ])
}

function clusterTroubles(state: StateView, around: Surroundings): readonly Trouble[] {
  const { caExpiresAt, controllers, members, now } = around
  const command = 'keelson cluster status'
  const days = Math.floor((caExpiresAt - now) / DAY_MS)
  const { createdAt = now, lastBackupAt } = state.cluster.get('info') ?? {}
  const backupDays = Math.floor((now - (lastBackupAt ?? createdAt)) / DAY_MS)
  return [
    {
      reason: 'StoreMemberUnwell',
      urgency: 'Now',
      one: 'etcd member {} is unhealthy',
      many: '{} etcd members are unhealthy',
      command,
      cases: members
        .filter(({ problem }) => problem !== '')
        .map(({ endpoint, problem }) => ({ subject: `store/${endpoint}`, message: problem })),
    },
    {
      reason: 'ControllerFails',
      urgency: 'Soon',
      one: 'Controller {} is failing',
      many: '{} controllers are failing',
      command,
      cases: controllers
        .filter(({ lastError }) => lastError !== '')
        .map(({ lastError, name }) => ({ subject: `controller/${name}`, message: lastError })),
    },
    {
      reason: 'AuthorityEnds',
      urgency: 'Soon',
      one: 'The cluster CA certificate expires',
      many: '',
      command,
      effect: () => `in ${days} days; after that no node can connect`,
      cases: caExpiresAt - now < AUTHORITY_MS ? [{ subject: 'cluster/authority' }] : [],
    },
    {
      reason: 'BackupOld',
      urgency: 'Soon',
      one: `No backup for ${backupDays} days`,
      many: '',
      command: 'keelson cluster backup keelson.backup',
      effect: () => 'without a backup, losing the store loses the cluster state',
      cases: backupDays > BACKUP_DAYS ? [{ subject: 'cluster/backup', since: lastBackupAt }] : [],
    },
  ]
}

function tenantTroubles({ table, tenancy }: StateView): readonly Trouble[] {
  const cases = table('tenant')
    .sortedIds()
    .flatMap((tenant) => {
      const standing = tenancy.standing(tenant)
      const full = [...standing.quota].flatMap(([resource, quota]) => {
        const used = (usedBy(standing).get(resource) ?? 0) + (standing.children.get(resource) ?? 0)
        return quota > 0 && used >= quota * NEARLY
          ? [`${Math.floor((100 * used) / quota)} % of ${resource}`]
          : []
      })
      return full.length > 0 ? [{ subject: `tenant/${tenant}`, message: full.join(', ') }] : []
    })
  return [
    {
      reason: 'QuotaNearlyUsed',
      urgency: 'Soon',
      one: 'Tenant {} has nearly used its quota',
      many: '{} tenants have nearly used their quotas',
      command: 'keelson tenant show {}',
      commandOfMany: 'keelson tenant list',
      cases,
    },
  ]
}
