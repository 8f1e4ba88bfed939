/** Finds a cluster's fencers, and upgrades them one at a time. */
import { NodeServiceService } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import {
  type FencerUpgrade,
  fencerService,
  orRetry,
  planFencerUpgrade,
  type Release,
  upgradeService,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import type { ControlPlane } from './discovery.ts'
import type { Logins } from './logins.ts'
import { reporter } from './prompts.ts'

/** The fencers that lack the release, and those that the CLI cannot manage. */
export interface FencerPlan {
  readonly fencers: readonly FencerUpgrade[]
  readonly skippedFencers: readonly { readonly name: string; readonly reason: string }[]
}

/** Logs in to each fencer's server, and warns of those that it skips. */
export async function findOutdatedFencers(
  session: Session,
  logins: Logins,
  plane: ControlPlane,
  release: Release,
): Promise<FencerPlan> {
  const fencers: FencerUpgrade[] = []
  const skippedFencers: { name: string; reason: string }[] = []
  for (const name of new Set(plane.nodes.flatMap(({ status }) => status?.power?.fencers ?? []))) {
    try {
      const host = await connectFencer(logins, plane, name)
      await logins.lock(host, name)
      const upgrade = await planFencerUpgrade({ host, name }, release)
      if (upgrade) fencers.push(upgrade)
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      skippedFencers.push({ name, reason: errorChain(error) })
      session.progress.warn(`fencer ${name} is not upgraded: ${errorChain(error)}`)
    }
  }

  return { fencers, skippedFencers }
}

/** A fencer chooses its own name, so the name is never used as a host name. */
async function connectFencer(
  logins: Logins,
  { listed, nodes }: ControlPlane,
  name: string,
): Promise<RemoteHost> {
  const server = listed.find((one) => one.name === name)?.server
  if (server) return server.host

  const node = nodes.find(({ meta }) => meta?.name === name)
  if (node) return logins.connectNode(node)

  const address = logins.givenAddressOf(name)
  if (address) return logins.connect(address)
  throw new KeelsonError('NOT_FOUND', `its server is unknown; pass --ssh ${name}=URL`)
}

/** Each must reconnect, and still read a BMC that it could read before. */
export async function upgradeFencers(
  session: Session,
  { nodes }: ControlPlane,
  fencers: readonly FencerUpgrade[],
  release: Release,
): Promise<void> {
  const client = await session.client()
  for (const fencer of fencers) {
    const served = nodes.filter(({ status }) => status?.power?.fencers.includes(fencer.name))
    const working = served.find(
      ({ meta, status }) => meta?.name !== fencer.name && status?.power?.problem === '',
    )

    const request = { name: (working ?? served[0])!.meta!.name }
    reporter(session)(fencer.name, 'upgrading the fencer')

    const service = fencerService(session, fencer, release, async () => {
      const { connectedFencers, node } = await orRetry(
        client.call(NodeServiceService.checkNodePower, request),
      )
      if (!connectedFencers.includes(fencer.name)) return false
      return !working || node?.status?.power?.problem === ''
    })

    await upgradeService(session, fencer, service)
  }
}
