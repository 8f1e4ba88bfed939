/** The BGP driver: configures BIRD from the node's desired state, and reports its sessions. */
import type { DesiredItem } from '@keelson/shared/model'
import { BFD_DOWN, type BgpSpec, decodeItem, type ItemReport } from '@keelson/shared/node-items'
import { type BatchDriver, type DriverContext, describeError } from '../../reconcile/index.ts'
import type { Bird, Session } from './bird.ts'
import { renderConfig, sessionName } from './config.ts'
import type { SpeakerLinks } from './links.ts'

const PERIOD_MS = 3_000
const ABSENT: ItemReport<'bgp'> = { phase: 'Absent', message: '', status: {} }
const STARTING: ItemReport<'bgp'> = { phase: 'Pending', message: 'being set up', status: {} }

/**
 * An invalid item fails the whole pass, so BIRD keeps announcing what it has. Simulated nodes have
 * no `links`.
 */
export function createBgpDriver(
  bird: Bird,
  { cluster }: Pick<DriverContext, 'cluster'>,
  links?: SpeakerLinks,
): BatchDriver<'bgp'> {
  let items: readonly DesiredItem[] = []
  let reports: ReadonlyMap<string, ItemReport<'bgp'>> = new Map()
  let isStopped = false
  let mayHaveLinks = false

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

    let linkProblem: string | undefined
    let sessions: ReadonlyMap<string, Session> = new Map()
    if (specs.size > 0) {
      isStopped = false
      mayHaveLinks = true

      // Sessions that work must still get their routes.
      await links?.ensure([...specs.values()]).catch((error) => {
        linkProblem = `cannot set up the speaker's address and packet filter: ${describeError(error)}`
      })
      sessions = await bird.ensure(renderConfig([...specs.values()], isCurrent), signal)
    } else if (!isStopped) {
      await bird.remove(signal)
      isStopped = true
    }

    // Open vSwitch keeps a link through a reboot, after which only an Absent item tells of it.
    if (specs.size === 0 && (mayHaveLinks || desired.length > 0)) {
      await links?.ensure([])
      mayHaveLinks = false
    }

    reports = new Map(
      desired.map(({ uid }) => {
        const spec = specs.get(uid)
        return [uid, spec ? reportOf(spec, sessions, linkProblem) : ABSENT]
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
function reportOf(
  { multihop, peers }: BgpSpec,
  sessions: ReadonlyMap<string, Session>,
  linkProblem: string | undefined,
): ItemReport<'bgp'> {
  const down: string[] = []
  const withoutBfd: string[] = []
  for (const { address } of peers) {
    const session = sessions.get(sessionName(address))
    if (!session?.isEstablished) {
      down.push(`no session with ${address} (${causeOf(session, multihop)})`)
    } else if (session.isBfdDown) {
      withoutBfd.push(
        `${BFD_DOWN} with ${address} (enable BFD on the peer, and allow UDP port 3784 both ways)`,
      )
    }
  }

  const phase = down.length < peers.length ? 'Ready' : 'Pending'
  const message = [...(linkProblem ? [linkProblem] : []), ...down, ...withoutBfd].join('; ')
  return { phase, message, status: {} }
}

function causeOf(session: Session | undefined, multihop: boolean): string {
  if (session?.lacksAddress && !multihop) {
    return "the node has no address on the peer's subnet, or that link is down"
  }

  return session?.error || 'no answer; check its address and the password'
}
