/**
 * People who use replicated volumes. They attach them here and there and write wherever a volume
 * may be written, and they remember what was acknowledged: no later user may miss any of it.
 */
import { isDiskful, type Volume } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { isSameContent } from './copies.ts'
import { findDevice } from './devices.ts'
import type { SimulatedHost } from './host.ts'
import { request } from './request.ts'
import type { World } from './world.ts'

/** What was written to replicated volumes, and what is wrong with it. */
export interface Users {
  /** Works until `signal` aborts. */
  run(signal: AbortSignal): Promise<void>
  /** Gives all volumes back: what is used stays where it is, and moves would wait for ever. */
  leave(): Promise<void>
  /** What replicas lack or have alone once all is mended. */
  problems(): string[]
}

const ACTOR = 'user/sim'

/** Users of a world who have not begun. */
export function createUsers(world: World): Users {
  const { journal, report } = world
  /** Host that wrote last, by uid of the content. */
  const writers = new Map<string, string>()

  async function run(signal: AbortSignal): Promise<void> {
    const { clock, rng } = world
    try {
      for (;;) {
        await sleep(clock, rng.next() * 1_000, signal)
        for (const host of world.hosts) writeOn(host)
        if (rng.next() < 0.5) await changeHands(world)
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  function writeOn(host: SimulatedHost): void {
    for (const { uid, name, role, suspended } of host.replicated.list()) {
      if (role !== 'Primary' || suspended.length > 0) continue

      if (writers.get(uid) !== host.name) {
        writers.set(uid, host.name)
        const known = journal.find(uid)?.acknowledged ?? []
        const lost = [...known].filter((at) => host.replicated.read(uid, at) === undefined)
        if (lost.length > 0) {
          report(`stale data: ${host.name} misses ${lost.length} writes of ${name}`)
        }
      }

      // A write that fails may or may not be there; only an answer is a promise.
      journal.write(findDevice(host, name)!).catch(() => undefined)
    }
  }

  return {
    run,
    leave: () => detachAll(world),
    problems: () =>
      [...world.state()!.volumes.values()].flatMap((volume) => compare(world, volume)),
  }
}

/** Gives some replicated volume to a host, or takes it away. */
async function changeHands(world: World): Promise<void> {
  const { rng } = world
  const [which, where] = [rng.next(), rng.next()]
  await request(world, ({ admission, pipeline }) => {
    const volumes = [...pipeline.state.volumes.values()].filter(isReplicated)
    const volume = volumes[Math.floor(which * volumes.length)]
    const { attachments = [], replicas = [] } = volume?.status ?? {}
    const name = volume?.meta.name ?? 'none'
    const [attachment] = attachments
    if (attachment) {
      return admission.plain('DetachVolume', ACTOR, { volume: name, node: attachment.node })
    }

    const places = [...replicas, ...world.hosts.map((host) => ({ node: host.name }))]
    const node = places[Math.floor(where * places.length)]!.node
    return admission.plain('AttachVolume', ACTOR, { volume: name, node, sharedMs: 0, force: false })
  })
}

async function detachAll(world: World): Promise<void> {
  for (;;) {
    const state = world.state()
    const attached = [...(state?.volumes.values() ?? [])].flatMap(({ meta, status }) =>
      world.hosts
        .filter(({ name }) => status.attachments?.some(({ node }) => node === name))
        .map(({ name }) => ({ volume: meta.name, node: name })),
    )
    if (state && attached.length === 0) return

    for (const attachment of attached) {
      await request(world, ({ admission }) => admission.plain('DetachVolume', ACTOR, attachment))
    }

    await sleep(world.clock, 1_000)
  }
}

const isReplicated = ({ status }: Volume): boolean =>
  status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)

/** All replicas hold the same, and everything that was acknowledged. */
function compare(world: World, volume: Volume): string[] {
  if (!isReplicated(volume)) return []

  const { name } = volume.meta
  const contents = volume.status.replicas.filter(isDiskful).map(({ node }) => {
    const host = world.hosts.find((one) => one.name === node)
    const found = [...(host?.disk.pools.values() ?? [])].flatMap(({ volumes }) =>
      [...volumes.values()].filter((one) => one.name === name),
    )

    return { node, uid: found[0]?.uid ?? '', content: found[0]?.content ?? new Map() }
  })

  return contents.flatMap(({ node, uid, content }) => {
    const lost = [...(world.journal.find(uid)?.acknowledged ?? [])].filter(
      (offset) => !content.has(offset),
    )

    const first = contents[0]!
    const differs = !isSameContent(content, first.content)

    return [
      ...(lost.length > 0 ? [`${node} has lost ${lost.length} writes of ${name}`] : []),
      ...(differs ? [`${node} and ${first.node} differ in ${name}`] : []),
    ]
  })
}
