import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type {
  DesiredItem,
  DesiredPool,
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
} from '../gen/model/index.ts'
import { deltaBetween, withDelta } from './desired-delta.ts'

const intent = fc.constantFrom('Present' as const, 'Absent' as const)
/** Some of six items in the order of their names, each with a state of its own. */
const some = <T>(kind: string, make: (name: string) => fc.Arbitrary<T>) =>
  fc
    .tuple(...Array.from({ length: 6 }, (_, at) => fc.option(make(`${kind}${at}`))))
    .map((items) => items.flatMap((item) => (item === null ? [] : [item])))

const pools = some('p', (name) =>
  fc.record<DesiredPool>({
    uid: fc.constant(`uid-${name}`),
    name: fc.constant(name),
    kind: fc.constant('FILE'),
    path: fc.constantFrom('/a', '/b'),
    intent,
  }),
)

const replicas = some('v', (name) =>
  fc.record<DesiredReplica>({
    // A volume that is emptied comes back under another uid and the same name.
    volumeUid: fc.constantFrom(`uid-${name}`, `next-${name}`),
    volume: fc.constant(name),
    poolUid: fc.constant('uid-p0'),
    role: fc.constant('Diskful'),
    sizeBytes: fc.constantFrom(4096, 8192),
    sourceSnapshotUid: fc.constant(''),
    intent,
    provisioned: fc.boolean(),
  }),
)

const snapshots = some('s', (name) =>
  fc.record<DesiredSnapshot>({
    uid: fc.constant(`uid-${name}`),
    name: fc.constant(name),
    volumeUid: fc.constant('uid-v0'),
    poolUid: fc.constant('uid-p0'),
    intent,
    provisioned: fc.boolean(),
  }),
)

const items = some('s', (name) =>
  fc.record<DesiredItem>({
    kind: fc.constant('image'),
    // The same UIDs as the snapshots, as for an image that is created from a volume.
    uid: fc.constant(`uid-${name}`),
    intent,
    spec: fc.record({ ports: fc.constantFrom(['a'], ['a', 'b']) }),
  }),
)

const holds = fc.option(
  fc.constant([{ uid: 'm', volumeUids: ['uid-v0'], leaseMs: 1, intent: 'Present' as const }]),
)

const history = fc
  .array(fc.record({ pools, replicas, snapshots, items, holds }), { minLength: 2, maxLength: 6 })
  .map((steps) =>
    steps.map(({ holds, items, ...lists }, at): DesiredState => {
      const head = { clusterId: 'c1', node: 'n1', generation: at * 2 + 1 }
      return {
        ...head,
        ...lists,
        ...(holds && { holds }),
        ...(items.length > 0 && { items }),
      }
    }),
  )

describe('a desired-state delta', () => {
  it('turns the previous state into the next state, for any change', async () => {
    await fc.assert(
      fc.property(history, ([first, ...later]) => {
        let held = first
        let sent = first!
        for (const next of later) {
          held = withDelta(held, deltaBetween(sent, next))
          sent = next
          expect(held).toEqual(next)
        }
      }),
    )
  })

  it('contains only the differences', async () => {
    await fc.assert(
      fc.property(history, ([document]) => {
        const { next, unnamed } = deltaBetween(document!, structuredClone(document!))
        expect([next.pools, next.replicas, next.snapshots, unnamed]).toEqual([[], [], [], []])
        expect(next).not.toHaveProperty('items')
      }),
    )
  })

  it('is refused for any state other than its base', () => {
    const document = (generation: number): DesiredState => ({
      clusterId: 'c1',
      node: 'n1',
      generation,
      pools: [],
      replicas: [],
      snapshots: [],
    })

    const delta = deltaBetween(document(4), document(5))
    const refusal = (held: string) =>
      `received a delta for desired-state generation 4, but this session has ${held}`

    expect(() => withDelta(undefined, delta)).toThrow(refusal('none'))
    expect(() => withDelta(document(3), delta)).toThrow(refusal('3'))
    expect(() => withDelta(document(5), delta)).toThrow(refusal('5'))
  })
})
