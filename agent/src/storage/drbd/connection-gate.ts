/**
 * Takes the place of `disconnected-handler.ts` where DRBD runs no handlers, as on Talos. A firewall
 * rule keeps a writer's peers from reconnecting, except while the agent renews a short lease for
 * them. So no peer is readmitted behind the agent's back.
 */
import { isIP } from 'node:net'
import { errorChain } from '@keelson/shared/errors'
import { isLinked } from '@keelson/shared/model'
import type { Timer } from '@keelson/shared/runtime'
import type { TableKeeper } from '../../nftables/index.ts'
import { hasIncompleteDisk } from './absent-peers.ts'
import type { DrbdContext } from './context.ts'
import type { ResourceConfig } from './driver.ts'
import { quorumSettingNow } from './held-writes.ts'
import type { RoleInput } from './plan-role.ts'
import { awaitsData } from './resume-hold.ts'

/** The first packet of a TCP connection, in one direction. */
export interface GatedPath {
  readonly from: string
  readonly to: string
  readonly port: string
  readonly isOpen: boolean
}

/** The rules outlast the agent, and the leases do not. */
export interface ConnectionGate {
  /** Tells the gate a resource's desired state, without which a frozen writer admits nobody. */
  note(config: ResourceConfig): void
  /** Resolves once the rules follow the present state. A failure is logged and retried. */
  update(): Promise<void>
  stop(): Promise<void>
}

type GateInput = Omit<RoleInput, 'config'> & { readonly config: ResourceConfig | undefined }

const LEASE_SECONDS = 3
const RENEWAL_MS = 1_000
/** About how long the rules are missing after a firewall has flushed them. */
const CHECK_MS = 3_000

/** The paths to the replicas of a writer that could continue without one of them. Pure. */
export function planGatedPaths(input: GateInput): readonly GatedPath[] {
  const { kernel, record } = input
  if (kernel?.role !== 'Primary' || !record) return []

  const replicas = kernel.peers.filter(({ isClient }) => !isClient)
  if (replicas.length < 2) return []

  const mayAdmit = mayAdmitPeers(input)
  return replicas.flatMap((peer) => {
    const path = record.peers.find(({ nodeId }) => nodeId === peer.nodeId)?.path
    if (path === undefined) return []

    const [address = '', port = '', peerAddress = '', peerPort = ''] = path.split(' ')
    const isOpen = mayAdmit && !isLinked(peer)

    // Either side can open both sockets of a connection.
    return [
      { from: address, to: peerAddress, port: peerPort, isOpen },
      { from: peerAddress, to: address, port, isOpen },
    ]
  })
}

/**
 * A frozen writer must be held first, or it would resume with the first peer that returns. One with
 * an incomplete disk admits nobody.
 */
function mayAdmitPeers({ config, ...input }: GateInput): boolean {
  const { kernel, record } = input
  if (hasIncompleteDisk(kernel)) return false
  if (kernel && awaitsData(kernel) && !record?.isResumeHeld) return false

  if (kernel?.device?.quorum !== false) return true
  return config !== undefined && record?.quorum === quorumSettingNow({ ...input, config })
}

/** Drops packets instead of rejecting them, because DRBD gives up a peer on some errors. */
export function renderGate(paths: readonly GatedPath[]): string {
  const sets: string[] = []
  const rules: string[] = []

  for (const version of [4, 6]) {
    const ofFamily = paths.filter(({ from }) => isIP(from) === version)
    if (ofFamily.length === 0) continue

    const type = `type ipv${version}_addr . ipv${version}_addr . inet_service`
    const open = ofFamily.filter(({ isOpen }) => isOpen)
    sets.push(
      `set gated${version} { ${type}; ${renderElements(ofFamily)} }`,
      `set open${version} { ${type}; timeout ${LEASE_SECONDS}s; ${renderElements(open)} }`,
    )

    const protocol = version === 4 ? 'ip' : 'ip6'
    const key = `${protocol} saddr . ${protocol} daddr . tcp dport`
    rules.push(`${key} @open${version} accept`, `${key} @gated${version} drop`)
  }

  const chain = (hook: string): string[] => [
    `chain ${hook} {`,
    `  type filter hook ${hook} priority filter - 10`,
    ...rules.map((rule) => `  tcp flags & (syn | ack) == syn ${rule}`),
    '}',
  ]

  return [...sets, ...chain('input'), ...chain('output')].join('\n')
}

function renderElements(paths: readonly GatedPath[]): string {
  const elements = paths.map(({ from, port, to }) => `${from} . ${to} . ${port}`)
  return elements.length === 0 ? '' : `elements = { ${elements.join(', ')} };`
}

/** Keeps the rules in `table` in step with the kernel's state. */
export function startConnectionGate(
  { clock, profile, records, warn, watch }: DrbdContext,
  table: TableKeeper,
): ConnectionGate {
  const configs = new Map<string, ResourceConfig>()
  let loadedRules: string | undefined
  let lastFailure: string | undefined
  let running = Promise.resolve()
  let waiting: Promise<void> | undefined
  let timer: Timer | undefined
  let isStopped = false

  function planPaths(): readonly GatedPath[] {
    for (const uid of configs.keys()) if (!records.get(uid)) configs.delete(uid)

    return records.all().flatMap((record) => {
      const kernel = watch.find(record.name)
      return planGatedPaths({ config: configs.get(record.uid), kernel, profile, record })
    })
  }

  async function load(): Promise<void> {
    // Without the kernel's state, every writer would seem to be gone.
    if (!watch.isComplete()) return

    const paths = planPaths()
    const rules = paths.length === 0 ? '' : renderGate(paths)
    if (rules === loadedRules && (timer !== undefined || rules === '')) return

    const hasLeases = paths.some(({ isOpen }) => isOpen)
    loadedRules = undefined
    repeatAfter(hasLeases ? RENEWAL_MS : CHECK_MS)

    if (rules === '') await table.remove()
    else if (hasLeases) await table.reload(rules)
    else await table.ensure(rules)

    loadedRules = rules
    lastFailure = undefined
  }

  function logFailure(error: unknown): void {
    const failure = errorChain(error)
    if (failure !== lastFailure) warn(`cannot gate DRBD's connections: ${failure}`)

    lastFailure = failure
  }

  function repeatAfter(delayMs: number): void {
    timer?.cancel()
    timer = clock.after(delayMs, () => {
      timer = undefined
      void update()
    })
  }

  /** Calls that come during a load share the next one. */
  function update(): Promise<void> {
    waiting ??= running.then(() => {
      waiting = undefined
      return isStopped ? undefined : load().catch(logFailure)
    })

    running = waiting
    return waiting
  }

  return {
    note: (config) => void configs.set(config.uid, config),
    update,
    async stop() {
      isStopped = true
      await running
      timer?.cancel()
    },
  }
}
