import type { ObservedItem, VirtualMachineDisk } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import { expect, it } from 'vitest'
import { createTenantView } from '../../../api/tenancy/view.ts'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import type { StateView } from '../../../state/index.ts'
import {
  convergedReport,
  createPopulatedWorld,
  helloOf,
  newDisk,
  vmSpec,
  type World,
} from '../../../testing/index.ts'

import { images } from './resource.ts'

const GIB = 2 ** 30
const SPEC = { url: 'http://images/debian.qcow2', sha256: 'ab'.repeat(32), sha512: '' }

function itemsOf(world: World, node: string) {
  const { items = [] } = deriveDesiredState(world.state, node)
  return items.filter(({ kind }) => kind === 'image')
}

/** Every node reports its desired state as applied, with 2 GiB images or the error `fails`. */
function report(world: World, fails = ''): void {
  for (const node of world.state.nodes.sortedIds()) {
    const items = itemsOf(world, node).map(({ kind, spec, uid }): ObservedItem => {
      if (fails !== '') return { kind, uid, phase: 'Failed', message: fails, status: {} }

      const { volumes } = decodeItem('image', 'spec', spec)
      const written = volumes.map((volume) => volume.uid)
      const status = { sizeBytes: 2 * GIB, format: 'qcow2', written }
      return { kind, uid, phase: 'Ready', message: '', status }
    })

    const observed = { ...convergedReport(world.state, node), items }
    world.run('RecordObserved', node, { node, observed })
  }
}

/** Advances the running operations and has all nodes report, for several rounds. */
function settle(world: World, rounds = 8): void {
  for (let round = 0; round < rounds; round++) {
    for (const { meta, phase } of [...world.state.operations.values()]) {
      if (phase === 'Running') world.run('AdvanceOperation', meta.name, { name: meta.name })
    }

    report(world)
  }
}

function createWorldWithImage(): World {
  const world = createPopulatedWorld()
  for (const node of world.state.nodes.sortedIds()) {
    const hello = { ...helloOf(node), itemKinds: ['image'] }
    world.run('RecordHello', node, { hello, address: '' })
  }

  world.run('CreateImage', 'debian', { name: 'debian', labels: {}, spec: SPEC })
  return world
}

const imageOf = (world: World) => world.state.table('image').get('debian')

const create = (world: World, name: string, sizeBytes = 2 * GIB) => {
  const spec = {
    sizeBytes,
    storageClass: '',
    pool: '',
    replicas: 1,
    nodes: ['n0'],
    sourceSnapshot: '',
    image: 'debian',
  }

  return world.run('CreateVolume', name, { name, labels: {}, spec })
}

it('refuses to create a volume from an image until a node has verified the image and reported its size', () => {
  const world = createWorldWithImage()
  const { node } = imageOf(world)!.status
  expect(() => create(world, 'data')).toThrow('image "debian" is Pending')
  report(world, 'it has a backing file')
  expect(imageOf(world)?.status).toMatchObject({
    phase: 'Failed',
    message: 'it has a backing file',
  })
  expect(() => create(world, 'data')).toThrow('image "debian" is Failed: it has a backing file')
  expect(itemsOf(world, node)).toMatchObject([{ spec: { ...SPEC, volumes: [] } }])
  report(world)

  const status = { phase: 'Ready', sizeBytes: 2 * GIB, format: 'qcow2', node: '', message: '' }
  expect(imageOf(world)?.status).toMatchObject(status)
  expect(itemsOf(world, node)).toEqual([])
  expect(() => create(world, 'data', GIB)).toThrow('has 2 GiB, a volume of 1 GiB is too small')
})

it('caches an image once per pool, and clones new volumes from that cache', () => {
  const world = createWorldWithImage()
  report(world)
  create(world, 'one')

  const told = () => deriveDesiredState(world.state, 'n0').replicas.map(({ volume }) => volume)

  // A node that received the volume before its source exists would create it empty.
  expect(told()).toEqual([])
  settle(world)

  const [copy] = imageOf(world)!.status.copies
  expect(copy).toMatchObject({ written: true, message: '' })
  expect(world.state.volumes.get('one')?.status.phase).toBe('Ready')
  create(world, 'two')
  create(world, 'two')
  settle(world)
  expect(told().toSorted()).toEqual([copy!.volume, 'one', 'two'])
  expect(world.state.snapshots.size).toBe(0)

  const ended = [...world.state.operations.values()].filter(({ kind }) => kind === 'VolumeClone')
  expect(ended.map(({ phase }) => phase)).toEqual(['Succeeded', 'Succeeded'])

  // A deleted cache volume is recreated on demand.
  world.run('DeleteVolume', copy!.volume, { name: copy!.volume })
  settle(world)
  expect(imageOf(world)?.status.copies).toEqual([])
  expect(() => create(world, 'large', 5 * GIB)).toThrow('needs up to 9 GiB')
  create(world, 'three')
  expect(() => world.run('DeleteImage', 'debian', { name: 'debian' })).toThrow('volume/three')
  settle(world)
  expect(world.state.volumes.get('three')?.status.phase).toBe('Ready')
  world.run('DeleteImage', 'debian', { name: 'debian' })
  settle(world)
  expect(imageOf(world)).toBeUndefined()
  expect(told().toSorted()).toEqual(['one', 'three', 'two'])
})

it('deletes the image cache on a cordoned node once no volume is being created from it', () => {
  const world = createWorldWithImage()
  report(world)
  create(world, 'one')

  const refresh = () => {
    world.run('RefreshVolumes', '', { volumes: world.state.volumes.sortedIds() })
    settle(world, 2)
    return imageOf(world)!.status.copies.length
  }

  settle(world, 2)

  const change = { setLabels: {}, removeLabels: [], schedulable: false }
  world.run('UpdateNode', 'n0', { node: 'n0', ...change })
  expect(refresh()).toBe(1)
  settle(world)
  expect(refresh()).toBe(0)
  expect(world.state.volumes.get('one')?.status.phase).toBe('Ready')
})

it('finishes deleting an image once an unreachable node that holds a cached copy is removed from the cluster', () => {
  const world = createWorldWithImage()
  report(world)
  create(world, 'one')
  settle(world)
  world.run('SetNodePhase', 'n0', { node: 'n0', phase: 'Offline', reason: 'no heartbeat' })
  world.run('DeleteImage', 'debian', { name: 'debian' })
  expect(imageOf(world)?.status.phase).toBe('Deleting')
  world.run('LoseNode', 'n0', { node: 'n0', acceptDataLoss: true })
  for (let step = 0; step < 4; step++) world.run('ForgetNode', 'n0', { node: 'n0' })
  expect(world.state.nodes.has('n0')).toBe(false)
  expect(imageOf(world)).toBeUndefined()
})

it('creates the replicated disks of a VM from an image', () => {
  const world = createWorldWithImage()
  report(world)

  const disks = ['root', 'data'].map((name): VirtualMachineDisk => {
    const disk = newDisk('web', name, { sizeBytes: 4 * GIB, replicas: 2 })
    const { newVolume } = disk.source as Extract<typeof disk.source, { type: 'NewVolume' }>
    const wanted = { ...newVolume, spec: { ...newVolume.spec, image: 'debian' } }
    return { ...disk, source: { type: 'NewVolume', newVolume: wanted } }
  })

  const spec = vmSpec({ disks })
  const volumeUids = ['a', 'b'].map((name) => world.stamp(name).uid)
  const command = { name: 'web', labels: {}, spec, volumeUids }
  world.run('CreateVirtualMachine', 'web', command)
  world.run('CreateVirtualMachine', 'web', command)
  settle(world, 12)

  const phases = ['web-root', 'web-data'].map((name) => world.state.volumes.get(name)?.status.phase)
  expect(phases).toEqual(['Ready', 'Ready'])
})

it("does not show tenants an image's URL, or which node verifies the image", () => {
  const world = createWorldWithImage()
  const image = imageOf(world)!
  const shown = (state: StateView) =>
    images.present!(image, { state, presence: () => undefined, isTenant: state !== world.state })

  expect(shown(world.state)).toEqual(image)

  const { spec, status } = shown(createTenantView(world.state, 'shop'))
  expect([spec, status.node]).toEqual([{ ...SPEC, url: '', private: true }, ''])
})
