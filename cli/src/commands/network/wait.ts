/** Waits until a network is ready on all nodes that use it. */
import { type Network, NetworkPhase, NetworkServiceService, WatchType } from '@keelson/shared/api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { type Wait, type WatchStep, waitFor } from '../../client/index.ts'
import type { Session } from '../../verb/index.ts'
import { networkErrorMessages, networkKind, networkPhase } from './kind.ts'

/** How often a network is asked for again. */
const PERIOD_MS = 500

/**
 * Waits until the network is ready on every node that needs it, or is deleted; returns its last
 * state. Throws like `waitFor`.
 */
export async function waitForNetwork(
  session: Session,
  initial: Network,
  goal: 'ready' | 'gone',
): Promise<Network> {
  const { progress, terminal, timeoutMs } = session
  const wait: Wait<Network> = {
    subject: `network/${networkKind.id(initial)}`,
    initial,
    standing,
    watch: (_, signal) => statesOf(session, initial, signal),
    ...(goal === 'ready' && { verdict }),
  }

  return waitFor(wait, { timeoutMs, progress, clock: terminal.clock, signal: terminal.signal })
}

/**
 * Yields the network's states. A watch would miss changes: the phase is derived from node reports.
 */
async function* statesOf(
  session: Session,
  initial: Network,
  signal: AbortSignal,
): AsyncGenerator<WatchStep<Network>> {
  const client = await session.client()
  const name = networkKind.id(initial)
  const { WATCH_TYPE_DELETED, WATCH_TYPE_MODIFIED } = WatchType
  for (let before = summaryOf(initial); ; await sleep(session.terminal.clock, PERIOD_MS, signal)) {
    const answer = await ifFound(client.call(NetworkServiceService.getNetwork, { name }))
    const item = answer?.network
    const resourceVersion = item?.meta?.resourceVersion ?? 0n
    if (item?.meta?.uid !== initial.meta?.uid) {
      return yield { type: WATCH_TYPE_DELETED, item: initial, resourceVersion }
    }

    const summary = summaryOf(item!)
    if (summary !== before) yield { type: WATCH_TYPE_MODIFIED, item, resourceVersion }

    before = summary
  }
}

const summaryOf = (network: Network) => `${networkPhase(network)}: ${networkErrorMessages(network)}`

function standing(network: Network) {
  const summary = networkPhase(network)
  return { summary, problems: summary === 'Degraded' ? [summaryOf(network)] : [] }
}

function verdict({ meta, status }: Network): 'done' | 'waiting' | KeelsonError {
  if (meta?.deletionRequestedAt) {
    return new KeelsonError('ABORTED', `network "${meta.name}" is being deleted`)
  }

  return status?.phase === NetworkPhase.NETWORK_PHASE_READY ? 'done' : 'waiting'
}
