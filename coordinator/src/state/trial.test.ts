import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  actionToCommands,
  arbitraryWalks,
  createPopulatedWorld,
  NODES,
  VOLUMES,
  walkRunOptions,
} from '../testing/index.ts'
import { createClusterState, createTrialState, type StateView } from './cluster-state.ts'
import type { Write } from './records.ts'
import { RECORD_KINDS } from './schema-versions.ts'
import type { ReadonlyTable } from './table.ts'

const inOrder = <T>(table: ReadonlyTable<T>) => table.sortedIds().map((id) => table.get(id)!)

/** All that a state says, as a copy that can be compared. */
function contentOf(state: StateView) {
  const { nodeIndex, plugged, tenancy } = state
  const onNode = [
    nodeIndex.volumesOn,
    nodeIndex.snapshotsOn,
    nodeIndex.vmsOn,
    nodeIndex.poolsOn,
    nodeIndex.minorsOn,
    nodeIndex.portsOn,
  ]

  return structuredClone({
    counts: [state.revision, state.lastEventSequence],
    tables: RECORD_KINDS.map((kind) => {
      const table = state.table(kind)
      return [table.size, table.sortedIds(), new Map(table.entries()), [...table.values()].length]
    }),
    candidates: new Map(nodeIndex.candidates().map((one) => [one.pool.meta.uid, one])),
    onHosts: NODES.map((node) => onNode.map((on) => on(node))),
    ofVolumes: VOLUMES.map((name) => [nodeIndex.vmsOf(name), nodeIndex.snapshotsOf(name)]),
    byUid: inOrder(state.volumes).map(({ meta }) => nodeIndex.volumeByUid(meta.uid)),
    running: inOrder(state.operations).map((one) => state.runningOperation(one.kind, one.subject)),
    tenants: new Map(Array.from(tenancy.names(), (name) => [name, tenancy.standing(name)])),
    network: [plugged.of('lan'), plugged.hasMac('mac-1'), plugged.hasMac('mac-2')],
  })
}

type Transaction = readonly [writes: readonly Write[], revision: number]

/** Those from `first` on are tried; a state that has applied them all is the measure. */
function expectTrialOf(all: readonly Transaction[], first: number): void {
  const stateAfter = (transactions: readonly Transaction[]) => {
    const state = createClusterState()
    for (const transaction of transactions) state.apply(...transaction)
    return state
  }

  const origin = stateAfter(all.slice(0, first))
  const before = contentOf(origin)
  const trial = createTrialState(origin)
  for (const transaction of all.slice(first)) trial.apply(...transaction)
  expect(contentOf(trial)).toEqual(contentOf(stateAfter(all)))
  expect(contentOf(origin)).toEqual(before)
}

/** A machine of a tenant with a port in a network, as far as indexes read it. */
function vm(key: number): Write {
  const port = { name: 'eth0', network: 'lan', portKey: key, macAddress: `mac-${key}` }
  const value = {
    meta: { name: `m${key}`, uid: `m${key}`, labels: {}, tenant: 'acme' },
    spec: {
      runPolicy: 'Halted',
      interfaces: [],
      compute: { vcpus: 1, memoryBytes: 2 ** 30, devices: [] },
      disks: [],
    },
    status: {
      node: 'n1',
      targetNode: '',
      standbyNode: '',
      disks: [],
      interfaces: [{ ...port, ipAddresses: [`10.0.0.${key}`] }],
    },
  }

  return { kind: 'virtualMachine', id: `m${key}`, value: value as unknown as VirtualMachine }
}

describe('a trial (copy-on-write) copy of the cluster state', () => {
  it('applies any writes as its base state would, and leaves the base unchanged', async () => {
    await fc.assert(
      fc.property(arbitraryWalks(60), fc.nat(), (actions, cut) => {
        const world = createPopulatedWorld()
        const { state } = world
        const all = RECORD_KINDS.map((kind): Transaction => {
          const entries = [...state.table(kind).entries()]
          return [entries.map(([id, value]) => ({ kind, id, value }) as Write), state.revision]
        })

        for (const action of actions) {
          for (const command of actionToCommands(world, action)) {
            try {
              all.push([world.decide(command).writes, state.revision])
            } catch (error) {
              if (!(error instanceof KeelsonError)) throw error
            }
          }
        }

        expectTrialOf(all, cut % all.length)
      }),
      walkRunOptions(40),
    )
  })

  it('tracks ports and tenant usage without affecting its base state', () => {
    const gone: Write = { kind: 'virtualMachine', id: 'm1', value: undefined }
    const all = [vm(1), vm(2), gone].map((write, at): Transaction => [[write], at + 1])
    expectTrialOf(all.slice(0, 2), 1)
    expectTrialOf(all, 1)
    expectTrialOf(all, 2)
  })

  it('becomes invalid when its base state changes', () => {
    const origin = createClusterState()
    const trial = createTrialState(origin)
    origin.apply([vm(1)], 1)
    expect(() => trial.apply([vm(2)], 2)).toThrow('the origin of a trial has changed')
  })
})
