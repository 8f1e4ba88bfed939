/** Checks every BMC regularly, so that a broken one is found before it is needed. */
import type { Node } from '@keelson/shared/model'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import { nodesWithBmc } from '../../kinds/index.ts'
import type { Bmcs, PowerDeps } from './bmcs.ts'

const CHECK_PERIOD_MS = 300_000
/** After a failure, such as for a new node whose inventory had not arrived yet. */
const RECHECK_MS = 60_000
/** An Offline node that loses power can be confirmed off, even if it may not be switched off. */
const OFFLINE_PERIOD_MS = 20_000
const MAX_CONCURRENT_CHECKS = 8

/** What the monitor needs besides the BMCs. */
export interface MonitorOptions extends PowerDeps {
  readonly clock: Clock
  /** Whether the node's recorded state must be left alone for now. */
  isSuspended(node: string): boolean
  onError(error: unknown): void
}

/** The regular check for one term. */
export interface Monitor {
  /** Starts the checks that are due. */
  pass(): void
  recheckAll(): void
}

/** A node is also checked when it goes Offline or comes back. */
export function createMonitor(options: MonitorOptions, bmcs: Bmcs): Monitor {
  const { fencers, isSuspended, onError, pipeline } = options
  const { nodes } = pipeline.state
  const steady = createSteadyClock(options.clock)
  const checked = new Map<string, { readonly at: number; readonly phase: string }>()
  const running = new Set<string>()

  function isDue({ meta: { name }, status }: Node): boolean {
    if (running.has(name) || bmcs.isInUse(name) || isSuspended(name)) return false

    const last = checked.get(name)
    return last?.phase !== status.phase || steady.now() - last.at >= periodMsOf(status)
  }

  /** Whether the node's fencers have all reconnected with configurations that omit it. */
  function isRemoved({ meta, status }: Node): boolean {
    const connected = fencers.all().map(({ name }) => name)
    const former = status.power?.fencers ?? []
    return fencers.of(meta.name).length === 0 && former.every((name) => connected.includes(name))
  }

  function start(node: Node): void {
    const { name } = node.meta
    running.add(name)
    checked.set(name, { at: steady.now(), phase: node.status.phase })
    const done = isRemoved(node) ? bmcs.record(name, undefined) : bmcs.check(name)
    void done.catch(onError).finally(() => running.delete(name))
  }

  return {
    recheckAll: () => checked.clear(),
    pass() {
      const configured = fencers.all().flatMap((fencer) => [...fencer.bmcs.keys()])
      const all = new Set(configured.flatMap((name) => nodes.get(name) ?? []))
      for (const node of nodesWithBmc(nodes)) all.add(node)
      const checkedAt = ({ meta }: Node): number => checked.get(meta.name)?.at ?? 0
      const due = [...all].filter(isDue).sort((a, b) => checkedAt(a) - checkedAt(b))
      for (const node of due.slice(0, MAX_CONCURRENT_CHECKS - running.size)) start(node)
    },
  }
}

function periodMsOf({ phase, power }: Node['status']): number {
  if (power?.problem) return RECHECK_MS
  return phase === 'Offline' && power?.state === 'On' ? OFFLINE_PERIOD_MS : CHECK_PERIOD_MS
}
