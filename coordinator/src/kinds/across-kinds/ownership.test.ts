import { expect, it } from 'vitest'
import {
  convergedReport,
  createPopulatedWorld,
  tenantCommands,
  type World,
} from '../../testing/index.ts'

const SPEC = {
  sizeBytes: 2 ** 30,
  storageClass: '',
  pool: '',
  replicas: 1,
  nodes: [],
  sourceSnapshot: '',
}

function report(world: World): void {
  for (const node of world.state.nodes.sortedIds()) {
    world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
  }
}

it('events and operations still belong to their tenant after the resource that they describe is deleted', () => {
  const world = createPopulatedWorld()
  for (const command of tenantCommands(world, 'shop', 'bank')) world.decide(command)

  const { state } = world
  const first = state.lastEventSequence
  const named = { labels: {}, dryRun: false }
  world.run('CreateVolume', 'data', { ...named, name: 'data', spec: SPEC, tenant: 'shop' })
  world.run('CreateVolume', 'own', { ...named, name: 'own', spec: SPEC })
  report(world)
  world.run('CreateSnapshot', 'daily', { ...named, name: 'daily', volume: 'data' })
  report(world)

  const restored = { ...named, snapshot: 'daily', sizeBytes: 0 }
  world.run('RestoreSnapshot', 'copy', { ...restored, volume: 'copy' })
  world.run('RestoreSnapshot', 'given', { ...restored, volume: 'given', tenant: 'bank' })
  report(world)
  for (const name of ['copy', 'given', 'own']) world.run('DeleteVolume', name, { name })
  report(world)

  const owners = new Map<string, Set<string>>()
  const told = [...state.events.values()].filter(({ sequence }) => sequence > first)
  for (const { subject, tenant = '' } of told) {
    owners.set(subject, (owners.get(subject) ?? new Set()).add(tenant))
  }

  expect(Object.fromEntries([...owners].map(([subject, all]) => [subject, [...all]]))).toEqual({
    'volume/data': ['shop'],
    'volume/own': [''],
    'snapshot/daily': ['shop'],
    'volume/copy': ['shop'],
    'volume/given': ['bank'],
  })

  const operations = [...state.operations.values()].map(({ meta, subject }) => [
    subject,
    meta.tenant,
  ])

  expect(Object.fromEntries(operations)).toEqual({
    'snapshot/daily': 'shop',
    'volume/copy': 'shop',
    'volume/given': 'bank',
  })
  expect(state.snapshots.get('daily')?.meta.tenant).toBe('shop')
})
