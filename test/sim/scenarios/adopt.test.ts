/** Adopts the copies that a restore without a log has left, beside their running DRBD resources. */
import { expect, it } from 'vitest'
import { findDevice, volumesOn } from '../devices.ts'
import { accept } from '../differences.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import { ATTACH, nodesOf, statusOf, untilWritten } from './steps.ts'

/** Leaves "v" without its data. Returns the request that adopts the last writer's copy. */
async function partFromData(scenario: Scenario) {
  const { complete, createVolume, faults, host, run, state, until, wait, world } = scenario
  await createVolume('v', { replicas: 2 })
  const [replaced = '', node = ''] = nodesOf(scenario)
  const { meta, spec, status } = state().volumes.get('v')!
  await run('AttachVolume', { ...ATTACH, node: replaced })
  await untilWritten(scenario)
  const backup = world.disk.clone()

  faults.isolate(replaced)
  await until(() => statusOf(scenario).replicas[0]!.phase === 'Deleting')
  await run('AttachVolume', { ...ATTACH, node })
  await untilWritten(scenario)
  await run('DetachVolume', { volume: 'v', node })
  await wait(5_000)
  const data = new Map(volumesOn(host(node)).find(({ uid }) => uid === meta.uid)!.content)

  faults.restore(backup)
  faults.repair((nodes) => nodes.length > 0)
  await wait(15_000)
  expect(await complete(accept(scenario))).toBeUndefined()
  await wait(15_000)

  const { pool } = status.replicas[1]!
  const sizes = { sizeBytes: spec.sizeBytes, allocatedBytes: 0 }
  const copy = {
    ...sizes,
    node,
    pool,
    uid: meta.uid,
    name: 'v',
    generation: 'A',
    isNameTaken: true,
  }

  const request = { copy, storageClass: '', replicas: 0, snapshotUid: 'snapshot-of-the-copy' }
  return { data, request }
}

const holdersOf = ({ world }: Scenario, uid: string): number =>
  world.hosts.filter((host) => volumesOn(host).some((one) => one.uid === uid)).length

it.each(['v', 'other'])('gives every replica of "%s" the data, and keeps the copies', (name) =>
  runScenario({}, async (scenario) => {
    const { host, run, state, until, wait } = scenario
    const { data, request } = await partFromData(scenario)
    const holders = holdersOf(scenario, request.copy.uid)
    expect(data.size).toBeGreaterThan(0)

    await run('AdoptVolume', { ...request, name })
    await until(() => statusOf(scenario, name).phase === 'Ready' && state().snapshots.size === 0)

    const { contentUid, replicas, storageName } = statusOf(scenario, name)
    const uid = contentUid ?? state().volumes.get(name)!.meta.uid
    expect(replicas).toHaveLength(name === 'v' ? 2 : 3)

    for (const { node } of replicas) {
      const stored = volumesOn(host(node)).find((one) => one.uid === uid)
      expect(Object.fromEntries(stored!.content)).toEqual(Object.fromEntries(data))
    }

    await run('AttachVolume', { ...ATTACH, volume: name, node: request.copy.node })
    await wait(5_000)
    expect(findDevice(host(request.copy.node), storageName!)?.acceptsWrites()).toBe(true)
    expect(holdersOf(scenario, request.copy.uid)).toBe(holders)
  }),
)

it('leaves only the foreign copies if it is cancelled while the node is unreachable', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, state, until } = scenario
    const { request } = await partFromData(scenario)
    const { node, uid } = request.copy

    const reconnect = faults.cutControl(node)
    await run('AdoptVolume', { ...request, name: 'other' })
    const { meta } = state().runningOperation('VolumeClone', 'volume/other')!
    await run('CancelOperation', { name: meta.name })
    reconnect()

    await until(() => !state().volumes.has('other') && state().snapshots.size === 0)
    expect(volumesOn(host(node)).map((one) => one.uid)).toEqual([uid])
  }))
