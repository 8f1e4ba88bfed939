/**
 * `keelson volume attach` and `detach`: choose the node on which a replicated volume is writable.
 */

import {
  AttachVolumeResponse,
  DetachVolumeResponse,
  type Replica,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  durationMs,
  mutationFlags,
  required,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { hasCurrentStatus, isReplicated, replicasOf } from './replicas.ts'
import { whyNotWritable } from './safety.ts'
import { type VolumeGoal, waitForVolume } from './wait.ts'

/** `volume attach`. */
export const attach = defineVerb({
  name: 'attach',
  summary: 'attach a replicated volume to a node',
  description:
    'A volume is attached to one node at a time. That node needs a replica, unless the class ' +
    'has remote access. --shared temporarily allows a second node (dual-primary) for live ' +
    'migration. Unreplicated volumes need no attachment.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: required(text('name', 'node to attach the volume to', { complete: 'node' })),
    shared: durationMs(
      'allow dual-primary access from two nodes for this long, such as 60s (at most 1h)',
    ),
    force: toggle(
      'attach even if the previous node is unreachable (it must be powered off) or this ' +
        'replica may be outdated; newer writes on other nodes are lost',
    ),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume attach data --node n1',
    'volume attach data --node n2 --shared 60s',
    'volume attach data --node n2 --force --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const { dryRun, force, node } = flags
    const client = await session.client()
    const { attachVolume } = VolumeServiceService
    const request = { volume: name, node, sharedMs: BigInt(flags.shared ?? 0), force, dryRun }
    const response = await client.call(attachVolume, request)
    const subject = `volume/${name}`
    if (dryRun) {
      const json = AttachVolumeResponse.toJSON(response)
      return session.print(outcomeView(subject, `would be attached to ${node}`, json))
    }

    const asked = requireResponseField(response.volume, `volume "${name}"`)
    const volume = flags.wait ? await waitForVolume(session, asked, usableOn(node)) : asked
    const device = replicaOn(volume, node)?.devicePath
    const outcome = flags.wait ? 'attached' : 'is being attached'
    const where = device ? `${node} at ${device}` : node
    const json = AttachVolumeResponse.toJSON({ volume })
    await session.print(outcomeView(subject, `${outcome} to ${where}`, json))
  },
})

/** `volume detach`. */
export const detach = defineVerb({
  name: 'detach',
  summary: 'detach a replicated volume from a node',
  description:
    'Waits until the node has released the volume. Unmount or close the device there first.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: text('name', 'detach only from this node (default: all nodes)', { complete: 'node' }),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['volume detach data', 'volume detach data --node n1'],
  async run({ args: { name }, flags: { dryRun, node = '', wait }, session }) {
    const client = await session.client()
    const { detachVolume } = VolumeServiceService
    const response = await client.call(detachVolume, { volume: name, node, dryRun })
    const asked = requireResponseField(response.volume, `volume "${name}"`)
    const waits = wait && !dryRun
    const offline = offlinePrimaries(asked, node)
    const volume = waits ? await waitForVolume(session, asked, unusedOn(node, offline)) : asked
    for (const one of offline) {
      session.progress.note(`${one} is offline, and releases the device when it returns`)
    }

    const outcome = dryRun ? 'would be detached' : waits ? 'detached' : 'is being detached'
    const from = node === '' ? '' : ` from ${node}`
    const json = DetachVolumeResponse.toJSON({ volume })
    await session.print(outcomeView(`volume/${name}`, `${outcome}${from}`, json))
  },
})

function usableOn(node: string): VolumeGoal {
  return {
    what: `usable on ${node}`,
    isReached(volume) {
      const replica = replicaOn(volume, node)
      if (replica === undefined || !hasCurrentStatus(replica)) return false

      // An unreplicated volume is usable on its node without promotion.
      if (!isReplicated(replica)) return replica.devicePath !== ''

      // A primary can be frozen.
      return isPrimary(replica) && whyNotWritable(volume) === undefined
    },
  }
}

/**
 * The nodes that were primary when they went offline; "" means all nodes. The coordinator detaches
 * such a node only if it is fenced or has lost quorum, and no report of it is to be expected.
 */
function offlinePrimaries(volume: Volume, node: string): readonly string[] {
  return replicasOf(volume)
    .filter((one) => (node === '' || one.node === node) && isPrimary(one) && !hasCurrentStatus(one))
    .map((one) => one.node)
}

/** "" means all nodes. */
function unusedOn(node: string, offline: readonly string[]): VolumeGoal {
  const isMeant = (replica: Replica) =>
    (node === '' || replica.node === node) && !offline.includes(replica.node)

  return {
    what: 'detached',
    isReached: (volume) => !replicasOf(volume).some((one) => isMeant(one) && isPrimary(one)),
  }
}

function isPrimary({ replication }: Replica): boolean {
  return replication?.role === 'Primary'
}

function replicaOn(volume: Volume, node: string): Replica | undefined {
  return replicasOf(volume).find((replica) => replica.node === node)
}
