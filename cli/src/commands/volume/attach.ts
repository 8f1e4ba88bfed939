import {
  AttachVolumeResponse,
  DetachVolumeResponse,
  type Replica,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { outcomeView, present } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  durationMs,
  mutating,
  required,
  text,
  toggle,
  waiting,
} from '../../verb/index.ts'
import { isHeard, isReplicated, replicasOf } from './replicas.ts'
import { type VolumeGoal, waitForVolume } from './wait.ts'

/** `volume attach`. */
export const attach = defineVerb({
  name: 'attach',
  summary: 'let a replicated volume be used on a host',
  description:
    'One host at a time. Where the host has no replica, the data is reached over the network. ' +
    '--shared lets a second host use it for a while, so that a running machine can move. ' +
    'A volume without replication can be used where it is, without being attached.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: required(text('name', 'host that will use it', { complete: 'node' })),
    shared: durationMs('for how long two hosts may use it, such as 60s (at most 1h)'),
    force: toggle(
      'the host that used it is off for certain, or its data here may be old: what was written ' +
        'elsewhere since is lost',
    ),
    ...mutating,
    ...waiting,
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
    const asked = present(response.volume, `volume "${name}"`)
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
  summary: 'end the use of a replicated volume on a host',
  description: 'Waits until the host has let go of it: what has it open there has to close it.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: text('name', 'only from this host (all hosts)', { complete: 'node' }),
    ...mutating,
    ...waiting,
  },
  examples: ['volume detach data', 'volume detach data --node n1'],
  async run({ args: { name }, flags: { dryRun, node = '', wait }, session }) {
    const client = await session.client()
    const { detachVolume } = VolumeServiceService
    const response = await client.call(detachVolume, { volume: name, node, dryRun })
    const asked = present(response.volume, `volume "${name}"`)
    const waits = wait && !dryRun
    const volume = waits ? await waitForVolume(session, asked, unusedOn(node)) : asked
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
      if (replica === undefined || !isHeard(replica)) return false
      // Without replication it can be used where it is, and nobody has to begin.
      return isReplicated(replica) ? isPrimary(replica) : replica.devicePath !== ''
    },
  }
}

/** "" means all hosts. */
function unusedOn(node: string): VolumeGoal {
  const isMeant = (replica: Replica) => node === '' || replica.node === node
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
