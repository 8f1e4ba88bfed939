/** Connects the agent model to a coordinator, and validates desired states as a real agent does. */

import { SessionResponse } from '@keelson/shared/api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'
import { errorChain } from '@keelson/shared/errors'
import { MESSAGE_LIMIT_BYTES } from '@keelson/shared/grpc'
import {
  type CoordinatorMessage,
  type DesiredState,
  type HardwareSection,
  type Hello,
  type ObservedItem,
  type ObservedState,
  type PortReading,
  withDelta,
} from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import { summarizeStoredState } from '../../agent/src/ledger/index.ts'
import { readBridgeSpec } from '../../agent/src/networks/bridges/spec.ts'
import { readDesiredNetworking } from '../../agent/src/networks/ovn/desired-state.ts'
import { readDesiredVm } from '../../agent/src/vms/spec.ts'
import type { Term } from '../../coordinator/src/api/index.ts'
import type { AgentSession } from '../../coordinator/src/nodes/dispatch/index.ts'
import {
  convergedReport,
  drbdOf,
  helloOf,
  reportOf,
  updateGuests,
} from '../../coordinator/src/testing/index.ts'
import type { BackupStore } from './backup-store.ts'

interface PoolBehavior {
  /** False if snapshots are full copies. */
  readonly reflink: boolean
  /** No new snapshot completes. */
  readonly isSlow: boolean
  readonly space?: { readonly totalBytes: number; readonly freeBytes: number }
  /** The fraction of each replica that holds data. Default: none. */
  readonly dataShare?: number
}

/** One node. Its desired state and guests outlive a coordinator. */
export interface TestAgent {
  readonly node: string
  /** Uids of the VMs that run here. */
  readonly guests: ReadonlySet<string>
  setPools(change: Partial<PoolBehavior>): void
  desired(): DesiredState | undefined
  /** `news` overrides fields of its Hello. */
  connect(term: Term, news?: Partial<Hello>): Promise<void>
  disconnect(): void
  loseLedger(): void
  isConnected(): boolean
  /** Whether it has a change to report. */
  hasNews(): boolean
  /** Reports its DRBD connections to this node as lost from now on. */
  losePeer(peer: string): void
  /** Reports its connections to exactly these nodes as lost, and whether it has quorum. */
  setReplication(
    lostPeers: readonly string[],
    hasQuorum: boolean,
    suspended?: readonly string[],
  ): void
  /** Reports this status for its items of a kind from now on. */
  setStatus(kind: string, status: ObservedItem['status']): void
  reportInventory(section: HardwareSection): Promise<void>
  reportPorts(ports: readonly PortReading[]): Promise<void>
  /** Sends a report if there is news, or else a heartbeat; returns whether there was news. */
  report(): Promise<boolean>
}

/** How the agents of a cluster behave. */
export interface TestAgentOptions {
  /** Major version of DRBD. */
  readonly drbd: 8 | 9
  /** In addition to the usual ones. With "transfer", unreplicated volumes can move. */
  readonly capabilities: readonly string[]
}

const CAPABILITIES = [
  'file',
  'drbd',
  'kvm',
  'tpm',
  'network',
  'bridge',
  'image',
  'machine',
  'machine-move',
  'backupJob',
]

const LINKS = [
  { name: 'eth0', kind: 'PHYSICAL', mtu: 1_500 },
  { name: 'public', kind: 'BRIDGE', mtu: 1_500 },
  { name: 'br-ex', kind: 'BRIDGE', mtu: 9_000 },
]

const NICS = {
  name: 'nics',
  meta: { name: 'nics', sha256: '1', collectedAt: 0, collectMs: 1, status: 'OK', gaps: [] },
  facts: { links: LINKS },
} as unknown as HardwareSection

/** An agent that adds everything it would refuse to `problems`. It may copy another's state. */
export function createTestAgent(
  node: string,
  problems: string[],
  { capabilities, drbd }: TestAgentOptions,
  backupStore: BackupStore,
  original?: TestAgent,
): TestAgent {
  const guests = new Set<string>(original?.guests)
  const apart = new Map<string, number>()
  const statuses = new Map<string, ObservedItem['status']>()
  let desired = original?.desired()
  let link: { readonly term: Term; readonly session: AgentSession } | undefined
  let hasNews = false
  let isOnHold = false
  let quorum: { readonly quorum?: boolean; readonly suspended?: readonly string[] } = {}
  let pools: PoolBehavior = { reflink: true, isSlow: false }

  function take(message: CoordinatorMessage): boolean {
    if (message.type === 'welcome') isOnHold = message.welcome.hold !== undefined

    if (message.type === 'desired') desired = message.desired
    else if (message.type === 'delta') desired = withDelta(desired, message.delta)
    else return true

    try {
      validate(desired)
      updateGuests(guests, desired)
    } catch (error) {
      problems.push(`${node}: ${errorChain(error)}`)
    }

    hasNews = true
    return true
  }

  function observe({ pipeline }: Term): ObservedState {
    const jobs = backupStore.report(desired!)
    const report = convergedReport(
      pipeline.state,
      node,
      { items: [], ...desired! },
      {
        guests,
        finishesTasks: true,
        pool: () => ({ reflink: pools.reflink, ...pools.space }),
        replication: () => (apart.size > 0 ? { apart, ...quorum } : {}),
        isTaking: ({ intent, provisioned }) => pools.isSlow && intent === 'Present' && !provisioned,
        item({ kind, uid }) {
          if (kind === 'backupJob') return jobs.find((job) => job.uid === uid)

          const status = statuses.get(kind)
          return status && { status }
        },
      },
    )

    const { dataShare } = pools
    if (dataShare === undefined) return report

    const replicas = report.replicas.map((one) => ({
      ...one,
      allocatedBytes: one.sizeBytes * dataShare,
    }))

    return { ...report, replicas }
  }

  return {
    node,
    guests,
    desired: () => desired,
    hasNews: () => hasNews && link !== undefined,
    isConnected: () => link !== undefined,
    async connect(term, news) {
      const session: AgentSession = term.dispatcher.accept({
        node,
        address: '',
        offer: take,
        close: () => {
          if (link?.session === session) link = undefined
        },
      })

      link = { term, session }

      const hello = helloOf(node, {
        clusterId: desired?.clusterId ?? '',
        capabilities: [...CAPABILITIES, ...capabilities],
        ledgerGeneration: desired?.generation ?? 0,
        ...(desired?.position && { ledgerPosition: desired.position }),
        summarizesLedger: true,
        replication: { ...drbdOf(node, drbd), address: `198.51.100.1${node.slice(1)}` },
        cpuCount: 64,
        memoryBytes: 2 ** 37,
        opensConsoles: true,
        ...(capabilities.includes('transfer') && { transferAddress: '198.18.0.1' }),
        ...news,
      })

      await session.receive({ type: 'hello', hello })
      await session.receive({ type: 'inventory', sections: [NICS] })
      if (!desired && !isOnHold) return

      const observed = desired ? observe(term) : reportOf({ full: true })
      const stored = isOnHold && { stored: summarizeStoredState(desired, node) }
      await session.receive({ type: 'observed', observed: { ...observed, ...stored } })
    },
    loseLedger() {
      desired = undefined
    },
    disconnect() {
      link?.session.ended()
      link = undefined
    },
    setPools(change) {
      pools = { ...pools, ...change }
      hasNews = true
    },
    losePeer(peer) {
      apart.set(peer, 0)
      hasNews = true
    },
    setReplication(lostPeers, hasQuorum, suspended = []) {
      apart.clear()
      for (const peer of lostPeers) apart.set(peer, 0)
      quorum = { quorum: hasQuorum, suspended }
      hasNews = true
    },
    setStatus(kind, status) {
      statuses.set(kind, status)
      hasNews = true
    },
    async reportInventory(section) {
      await link?.session.receive({ type: 'inventory', sections: [section] })
    },
    async reportPorts(ports) {
      const empty = { numa: [], links: [], gaps: [], disks: [], memoryModules: [] }
      const readings = { ...empty, node, collectedAt: 0, ports: { collectedAt: 0, ports } }
      const ledgerGeneration = desired?.generation ?? 0
      await link?.session.receive({ type: 'heartbeat', ledgerGeneration, readings })
    },
    async report() {
      if (!link) return false

      const isNews = (desired && backupStore.run(node, desired)) || hasNews
      hasNews = false
      await link.session.receive(
        isNews
          ? { type: 'observed', observed: observe(link.term) }
          : { type: 'heartbeat', ledgerGeneration: desired?.generation ?? 0 },
      )

      return isNews
    },
  }
}

/** Size of the message that carries a whole desired state. */
export function messageBytes(desired: DesiredState): number {
  const message = coordinatorMessageCodec.write({ type: 'desired', desired })
  return SessionResponse.encode(message).finish().length
}

function validate(desired: DesiredState): void {
  // Encoding is slow, and no value is six times larger in protobuf than in JSON.
  const mayBeTooLarge = JSON.stringify(desired).length * 6 > MESSAGE_LIMIT_BYTES
  if (mayBeTooLarge && messageBytes(desired) > MESSAGE_LIMIT_BYTES) {
    throw new Error('the desired state does not fit in a message')
  }

  const { refusals, unreached } = readDesiredNetworking(desired.items ?? [], desired.node)
  const [problem] = [...refusals.values(), ...unreached.values()]
  if (problem) throw new Error(problem)

  for (const item of desired.items ?? []) {
    if (item.kind === 'bridge') readBridgeSpec(item.spec)
    if (item.kind === 'image') decodeItem('image', 'spec', item.spec)

    const refusal = item.kind === 'machine' && readDesiredVm(item).refusal
    if (refusal) throw new Error(refusal)
  }
}
