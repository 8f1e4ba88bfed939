/**
 * Formats cluster state and command results as the output of golden test scripts: everything that
 * matters, nothing random.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type {
  DesiredState,
  Event,
  Replica,
  Tenant,
  VirtualMachine,
  Volume,
} from '@keelson/shared/model'
import { formatSize, formatTaint, isDiskful } from '@keelson/shared/model'
import { type Decision, withUsageTotals } from '../kinds/index.ts'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import { amountsOf, type StateView } from '../state/index.ts'

/** A decision's outcome and events, and the nodes whose desired state changes. */
export function showDecision({ outcome, writes }: Decision, state: StateView): string {
  const lines = [`ok ${outcome.name}${writes.length === 0 ? ' (nothing to write)' : ''}`]
  if (outcome.operation !== undefined) {
    lines.push(`  operation ${state.operations.get(outcome.operation)?.subject}`)
  }

  for (const write of writes) {
    if (write.kind === 'event' && write.value) lines.push(`  ${showEvent(write.value)}`)
  }

  const documents = writes.flatMap((write) =>
    write.kind === 'generation' ? `${write.id}=${write.value?.generation}` : [],
  )
  if (documents.length > 0) lines.push(`  documents ${documents.join(' ')}`)
  return lines.join('\n')
}

/** A placement report as a dry run shows it. */
export function showPlacement({ outcome }: Decision): string {
  const { report } = outcome
  if (!report) return `would be ${outcome.name}`

  const lines = [`would be ${outcome.name}: ${report.summary}`]
  for (const verdict of report.nodes) {
    const why = verdict.chosen ? 'chosen' : verdict.reason || 'fits'
    lines.push(`  ${verdict.node}/${verdict.pool} ${why}`)
  }

  return lines.join('\n')
}

/** A refusal: code, reason, message, details. Anything else is the test's own failure. */
export function showRefusal(error: unknown): string {
  if (!(error instanceof KeelsonError)) throw error

  const reason = error.reason === undefined ? '' : ` (${error.reason})`
  return [
    `error ${error.code}${reason}: ${error.message}`,
    ...error.details.map((detail) => `  ${detail}`),
  ].join('\n')
}

/** An event on one line. */
export function showEvent({ type, reason, subject, message }: Event): string {
  return `${type === 'Warning' ? 'Warning ' : ''}${reason} ${subject}: ${message}`
}

/** One of the tables of a state. */
export function showState(state: StateView, what: string): string {
  const show = TABLES[what]
  if (!show) throw new Error(`no table "${what}", there are ${Object.keys(TABLES).join(', ')}`)
  return show(state).join('\n') || 'none'
}

const TABLES: Readonly<Record<string, (state: StateView) => string[]>> = {
  nodes: (state) =>
    inOrder(state.nodes).map(({ meta, spec, status }) => {
      const labels = Object.entries(meta.labels).map(([key, value]) => `${key}=${value}`)
      const taints = (spec.taints ?? []).map(formatTaint)
      const off = status.confirmedOff
      return words(
        meta.name,
        status.phase,
        spec.schedulable ? '' : 'cordoned',
        ...labels,
        ...taints,
        off && `off, says ${off.actor}${off.reason && `: ${off.reason}`}`,
      )
    }),
  pools: (state) =>
    inOrder(state.pools).map(({ meta, spec, status }) => {
      const id = `${spec.node}/${meta.name}`
      const sums = state.nodeIndex.candidate(id)
      const sizes = `${formatSize(status.freeBytes)} of ${formatSize(status.totalBytes)} free`
      const promised = `${formatSize(sums?.promisedBytes ?? 0)} promised`
      return `${id} ${spec.kind} ${status.phase}, ${sizes}, ${promised}`
    }),
  classes: (state) =>
    inOrder(state.classes).map(({ meta, spec }) => `${meta.name} ${JSON.stringify(spec)}`),
  volumes: (state) => inOrder(state.volumes).flatMap(showVolume),
  snapshots: (state) =>
    inOrder(state.snapshots).flatMap(({ meta, spec, status }) => [
      words(
        `${meta.name} of ${spec.volume} ${status.phase}, ${formatSize(status.sizeBytes)}`,
        status.moment?.stage !== 'Taken' && status.moment?.stage,
      ),
      ...status.replicas.map(({ node, pool, phase, method, message }) =>
        words(`  ${node}/${pool}`, phase, method, message && `"${message}"`),
      ),
    ]),
  tenants: (state) =>
    inOrder(state.table('tenant')).flatMap((one) => showTenant(withUsageTotals(one, state))),
  machines: (state) => inOrder(state.virtualMachines).flatMap(showVm),
  operations: (state) =>
    inOrder(state.operations).map(
      ({ kind, subject, phase, progressPercent, message, waiting }) =>
        `${kind} ${subject} ${phase} ${progressPercent} %: ${message}${waiting ? `\n  waiting for ${waiting.reason}${waiting.remedy && `; ${waiting.remedy}`}` : ''}`,
    ),
  events: (state) => inOrder(state.events).map((e) => `${e.sequence} ${showEvent(e)}`),
  tokens: (state) => [
    ...inOrder(state.joinTokens).map(({ id, usesLeft, node }) =>
      words(
        'join',
        id,
        usesLeft === undefined ? '' : `${usesLeft} uses left`,
        node && `for ${node}`,
      ),
    ),
    ...inOrder(state.userTokens).map(({ id, role, tenant, user }) =>
      ['user', id, role, user, ...(tenant === undefined ? [] : [`of ${tenant}`])].join(' '),
    ),
  ],
  inventory: (state) =>
    state.inventory.sortedIds().map((id) => `${id} ${state.inventory.get(id)?.meta.sha256}`),
  'hardware-history': (state) =>
    state.hardwareHistory.sortedIds().map((id) => {
      const { changes } = state.hardwareHistory.get(id)!
      const texts = changes.map(({ after, before, part }) => `${part}: ${before} → ${after}`)
      return `${id} ${texts.join('; ') || 'no change'}`
    }),
}

function showTenant({ meta, status }: Tenant): string[] {
  const parts = {
    uses: status.used,
    tree: status.usedInTree,
    reserved: status.reservedForChildren,
    left: status.available,
    ...(status.kubernetesGrant && { granted: status.kubernetesGrant.granted }),
  }

  const texts = Object.entries(parts).flatMap(([name, resources]) => {
    const amounts = [...amountsOf(resources)].map(([key, amount]) => `${key}=${amount}`)
    return amounts.length > 0 ? `  ${name} ${amounts.join(' ')}` : []
  })

  const over = status.conditions.find(({ type }) => type === 'WithinQuota')?.message
  return [words(meta.name, over && `"${over}"`), ...texts]
}

function showVolume({ meta, spec, status }: Volume): string[] {
  const sizes = words(
    formatSize(spec.sizeBytes),
    status.actualSizeBytes !== spec.sizeBytes && `(has ${formatSize(status.actualSizeBytes)})`,
  )

  const source = spec.sourceSnapshot && `of ${spec.sourceSnapshot}`
  const attached = (status.attachments ?? []).map((one) => one.node).join(' and ')
  const lost = status.discardingNode
  const moving = status.move && `moving from ${status.move.fromNode} to ${status.move.toNode}`
  return [
    words(
      meta.name,
      `${spec.replicas} ×`,
      sizes,
      status.phase,
      source,
      moving,
      attached && `attached on ${attached}`,
      lost && `giving up ${lost}`,
    ),
    ...status.replicas.map(showReplica),
    ...showSafetyRecord(status),
  ]
}

/** Writers other than plainly attached ones, sole copies and retired replicas. */
function showSafetyRecord(status: Volume['status']): string[] {
  const { retiredNodes = [], soleCopies = [], writers = [] } = status
  return [
    ...writers
      .filter(({ isUnconfirmed, stage }) => stage !== 'Attached' || isUnconfirmed)
      .map(({ isUnconfirmed, node, stage }) =>
        words(`  writer ${node} ${stage}`, isUnconfirmed && 'unconfirmed'),
      ),
    ...soleCopies.map(({ node, remote, stage }) =>
      words(`  sole copy ${node || 'unknown'} ${stage}`, remote && 'remote'),
    ),
    ...retiredNodes.map((node) => `  retired ${node}`),
  ]
}

function showVm({ meta, spec, status }: VirtualMachine): string[] {
  const { engine, interfaces, node, reserved, standbyNode, targetNode } = status
  const room = reserved && `${reserved.cpuMillis}m CPU, ${formatSize(reserved.memoryBytes)}`
  return [
    words(
      meta.name,
      spec.runPolicy,
      status.phase,
      node && `on ${node} with ${room}`,
      targetNode && `on its way to ${targetNode}`,
      standbyNode && `standby ${standbyNode}`,
      meta.tenant && `of ${meta.tenant}`,
      meta.kubernetes && `from ${meta.kubernetes.namespace}/${meta.kubernetes.name}`,
    ),
    ...(engine ? [words(`  ${engine.name} ${engine.phase}`, engine.node, engine.message)] : []),
    ...interfaces.map((one) => `  ${one.name} has ${one.observedIpAddresses.join(', ')}`),
    ...status.disks.map(({ name, volume }) => `  disk ${name} is volume ${volume}`),
    ...status.conditions.map(({ message, reason, status: truth, type }) =>
      words(`  ${type} ${truth} ${reason}`, message && `"${message}"`),
    ),
  ]
}

function showReplica(replica: Replica): string {
  const { node, pool, phase, sizeBytes, message, drbdNodeId, drbdMinor, drbdPort } = replica
  const drbd = drbdNodeId !== undefined && `drbd ${drbdNodeId} minor ${drbdMinor} port ${drbdPort}`
  const place = isDiskful(replica) ? `${node}/${pool}` : `${node} without data`
  const size = isDiskful(replica) && formatSize(sizeBytes)
  return words(`  ${place}`, phase, size, drbd, message && `"${message}"`)
}

/** The desired state of a node. */
export function showDesired(state: StateView, node: string): string {
  const desired: DesiredState = deriveDesiredState(state, node)
  const snapshotName = (uid: string) => state.nodeIndex.snapshotByUid(uid) ?? uid
  return [
    `${node} generation ${desired.generation}`,
    ...desired.pools.map(
      ({ name, kind, path, intent }) => `  pool ${name} ${kind} ${path} ${intent}`,
    ),
    ...desired.replicas.map((replica) => {
      const { volume, sizeBytes, intent, provisioned, sourceSnapshotUid, drbdMinor } = replica
      return words(
        `  replica ${volume} ${formatSize(sizeBytes)}`,
        intent,
        provisioned && 'provisioned',
        sourceSnapshotUid && `from ${snapshotName(sourceSnapshotUid)}`,
        drbdMinor !== undefined && `minor ${drbdMinor}`,
      )
    }),
    ...desired.snapshots.map(({ name, intent, provisioned }) =>
      words(`  snapshot ${name} ${intent}`, provisioned && 'provisioned'),
    ),
    ...(desired.items ?? []).map(
      ({ intent, kind, spec }) => `  ${kind} ${JSON.stringify(spec)} ${intent}`,
    ),
    ...(desired.holds ?? []).map(({ intent, volumeUids }) => {
      const volumes = volumeUids.map((uid) => state.nodeIndex.volumeByUid(uid) ?? uid)
      return `  hold writes of ${volumes.join(', ')} ${intent}`
    }),
  ].join('\n')
}

function words(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter((part) => part !== '' && part !== false && part !== undefined).join(' ')
}

function inOrder<T>(table: {
  sortedIds(): readonly string[]
  get(id: string): T | undefined
}): T[] {
  return table.sortedIds().map((id) => table.get(id)!)
}
