/** Destroys a node for good, and plays the administrator who cleans up afterward. */
import { sleep } from '@keelson/shared/runtime'
import { nodeLossImpact } from '../../coordinator/src/kinds/cluster/node/remove-lost.ts'
import { type Expectations, request } from './request.ts'
import type { World } from './world.ts'

const ACTOR = 'user/sim'

/** Destroys a node, preferably one that a running operation depends on. Returns its name. */
export function destroyNode(world: World): string {
  const state = world.state()
  const busy = [...(state?.operations.values() ?? [])]
    .filter(({ phase }) => phase === 'Running')
    .flatMap(
      ({ subject }) => state?.volumes.get(subject.slice('volume/'.length))?.status.replicas ?? [],
    )
    .map(({ node }) => node)

  const candidates = busy.length > 0 ? busy : world.hosts.map(({ name }) => name)
  const node = candidates[Math.floor(world.rng.next() * candidates.length)]!
  world.hosts.find(({ name }) => name === node)!.destroy()
  world.hosts = world.hosts.filter(({ name }) => name !== node)
  return node
}

/** Runs `node delete --lost`. Clients expect to lose only what it announces. */
export async function deleteLostNode(
  world: World,
  expectations: Expectations,
  node: string,
): Promise<void> {
  await request(world, ({ admission }) =>
    admission.plain('ConfirmNodeOff', ACTOR, { node, why: 'it is destroyed' }),
  )

  const state = world.state()!
  const { lost } = nodeLossImpact(state, node)
  world.note(`deleting ${node}, which loses ${lost.join(', ') || 'nothing'}`)

  // A volume that the node never created has no data, so its loss is not announced.
  const neverCreated = [...state.nodeIndex.volumesOn(node)].filter((name) =>
    state.volumes.get(name)!.status.replicas.every((one) => one.node === node),
  )

  const volumes = [...new Set([...lost.filter((name) => state.volumes.has(name)), ...neverCreated])]
  const vms = volumes.flatMap((name) => [...state.nodeIndex.vmsOf(name)])
  const snapshots = volumes.flatMap((name) => [...state.nodeIndex.snapshotsOf(name)])
  const gone = new Set([...volumes, ...vms, ...snapshots])
  for (const [name, expectation] of expectations) {
    if (gone.has(name) || lost.includes(`snapshot/${name}`) || name.startsWith(`${node}/`)) {
      expectation.state = 'deleted'
    }
  }

  for (const name of vms) {
    await request(world, ({ admission }) =>
      admission.plain('DeleteVirtualMachine', ACTOR, { name, keepVolumes: true, force: true }),
    )
  }

  const { admission, pipeline } = world.coordinator()!()
  await pipeline.submit(
    admission.plain('LoseNode', ACTOR, { node, acceptDataLoss: lost.length > 0 }),
  )

  // Outdated replicas of a lost volume remain until they are deleted.
  await sleep(world.clock, 10_000)

  for (const name of snapshots) {
    await request(world, () => admission.plain('DeleteSnapshot', ACTOR, { name }))
  }

  await sleep(world.clock, 10_000)

  for (const name of volumes) {
    await request(world, () => admission.plain('DeleteVolume', ACTOR, { name }))
  }
}
