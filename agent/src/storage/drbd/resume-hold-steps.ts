/** Begins and ends the hold that `resume-hold.ts` describes. */
import { isLinked } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { adjustResource } from './adjust.ts'
import type { ResourceContext } from './context.ts'
import { disconnectPeers } from './disconnect.ts'
import { activePeersOf, catchUp, type KernelPeer } from './kernel/index.ts'
import { toggleSyncPause } from './peer-steps.ts'
import { isResumeHeld } from './resume-hold.ts'

/** DRBD needs milliseconds to announce a generation on a new connection, or to begin one. */
const QUIET_MS = 2_000

/** A peer that never connects. It has DRBD's highest node ID, and no node can have its name. */
const UNKNOWN_PEER = { id: '31', name: 'unknown_peer' } as const

/** Forbids reading from the peers, and lets them connect again. */
export async function holdResume(resource: ResourceContext): Promise<void> {
  const { config, context, kernel, signal } = resource

  // A replica that connected during the change would resume the I/O, whose reads would then fail.
  const replicas = activePeersOf(kernel()).filter(({ isClient }) => !isClient)
  await disconnectPeers(context.tools, config.name, replicas, signal)
  await catchUp(context.watch, config.name, signal)

  await resource.remember({ isResumeHeld: true })
  await adjustResource(context, config.name, signal)
  await catchUp(context.watch, config.name, signal)
}

/** Resumes in a new generation once no connection is new. Keeps the hold if no replica stays. */
export async function endResumeHold(resource: ResourceContext): Promise<void> {
  const { config, context, kernel, record, signal } = resource

  if (!isResumeHeld(record(), kernel())) await allowRemoteReads(resource)
  else if (await untilQuiet(resource)) await resumeInNewGeneration(resource)
  else return

  await catchUp(context.watch, config.name, signal)
  if (hasUnknownPeer(resource)) await runForUnknownPeer(resource, 'del-peer')

  await resource.remember({ isResumeHeld: false })
}

/** Waits until the same replicas have been usable for `QUIET_MS`. Returns false if none is left. */
async function untilQuiet({ context, kernel, signal }: ResourceContext): Promise<boolean> {
  const isSource = (peer: KernelPeer): boolean => isLinked(peer) && peer.disk === 'UpToDate'
  const sources = (): string =>
    `${
      kernel()
        ?.peers.filter(isSource)
        .map(({ name }) => name) ?? ''
    }`

  for (let seen = sources(); seen !== ''; seen = sources()) {
    const hasChanged = await context.watch.until(() => sources() !== seen, QUIET_MS, signal)
    if (!hasChanged) return true
  }

  return false
}

/**
 * DRBD skips the generation if it believes that every absent peer is behind already, although one
 * may have caught up meanwhile. It never skips it for a peer whose generation it does not know.
 */
async function resumeInNewGeneration(resource: ResourceContext): Promise<void> {
  const { context, kernel } = resource
  if (!hasUnknownPeer(resource)) {
    await runForUnknownPeer(resource, 'new-peer', `--_name=${UNKNOWN_PEER.name}`)
  }

  await allowRemoteReads(resource)

  // DRBD applies that option only at a state change. The planner undoes this harmless one.
  const [peer] = activePeersOf(kernel())
  if (peer) await toggleSyncPause(resource, peer)

  // Not even a cancelled call may let the next step remove that peer before the generation begins.
  await sleep(context.clock, QUIET_MS)
}

async function allowRemoteReads({ config, context, kernel }: ResourceContext): Promise<void> {
  for (const { nodeId } of kernel()?.peers ?? []) {
    await context.tools.setup(['net-options', config.name, `${nodeId}`, '--allow-remote-read=yes'])
  }
}

function hasUnknownPeer({ kernel }: ResourceContext): boolean {
  return kernel()?.peers.some(({ name }) => name === UNKNOWN_PEER.name) ?? false
}

function runForUnknownPeer(
  { config, context }: ResourceContext,
  command: string,
  ...flags: string[]
): Promise<string> {
  return context.tools.setup([command, config.name, UNKNOWN_PEER.id, ...flags])
}
