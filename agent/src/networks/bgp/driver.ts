/** The BGP driver: configures BIRD from the node's desired state, and reports its sessions. */
import type { DesiredItem } from '@keelson/shared/model'
import { type BgpSpec, decodeItem, type ItemReport } from '@keelson/shared/node-items'
import type { BatchDriver, DriverContext } from '../../reconcile/index.ts'
import type { Bird, Session } from './bird.ts'
import { renderConfig, sessionName } from './config.ts'

const PERIOD_MS = 3_000
const ABSENT: ItemReport<'bgp'> = { phase: 'Absent', message: '', status: {} }
const STARTING: ItemReport<'bgp'> = { phase: 'Pending', message: 'being set up', status: {} }

/** An invalid item fails the whole pass, so BIRD keeps announcing what it has. */
export function createBgpDriver(
  bird: Bird,
  { cluster }: Pick<DriverContext, 'cluster'>,
): BatchDriver<'bgp'> {
  let items: readonly DesiredItem[] = []
  let reports: ReadonlyMap<string, ItemReport<'bgp'>> = new Map()
  let isStopped = false

  async function apply(signal: AbortSignal): Promise<void> {
    const desired = items
    const isCurrent = cluster?.isCoordinatorConnected() ?? true

    // An agent that has just started has no items yet, and must not withdraw the routes.
    if (desired.length === 0 && !cluster?.isCoordinatorConnected()) return

    const specs = new Map(
      desired
        .filter(({ intent }) => intent === 'Present')
        .map(({ spec, uid }) => [uid, decodeItem('bgp', 'spec', spec)]),
    )

    let sessions: ReadonlyMap<string, Session> = new Map()
    if (specs.size > 0) {
      isStopped = false
      sessions = await bird.ensure(renderConfig([...specs.values()], isCurrent), signal)
    } else if (!isStopped) {
      await bird.remove(signal)
      isStopped = true
    }

    reports = new Map(
      desired.map(({ uid }) => {
        const spec = specs.get(uid)
        return [uid, spec ? reportOf(spec, sessions) : ABSENT]
      }),
    )
  }

  return {
    mode: 'Batch',
    name: 'bgp',
    kinds: ['bgp'],
    periodMs: PERIOD_MS,
    // Also without BIRD: the item then fails with the name of the package.
    capabilities: () => ['bgp'],
    accept(desired) {
      items = desired
    },
    apply,
    report({ intent, uid }) {
      const report = reports.get(uid) ?? STARTING
      // An item that comes back must not be taken for removed.
      return report === ABSENT && intent === 'Present' ? STARTING : report
    },
  }
}

/** The message omits BGP's own state, which changes with every attempt to connect. */
function reportOf({ peers }: BgpSpec, sessions: ReadonlyMap<string, Session>): ItemReport<'bgp'> {
  const problems = peers.flatMap(({ address }) => {
    const { error, isEstablished } = sessions.get(sessionName(address)) ?? {}
    if (isEstablished) return []
    return `no session with ${address} (${error || 'no answer; check its address and the password'})`
  })

  const phase = problems.length < peers.length ? 'Ready' : 'Pending'
  return { phase, message: problems.join('; '), status: {} }
}
