/**
 * A newer version may add fields to records without a new form. This one may lead in between, and
 * changes such records without knowing the fields: they have to stay.
 */
import { KeelsonError } from '@keelson/shared/errors'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { StateView, Write } from '../../state/index.ts'
import {
  actionToCommands,
  arbitraryWalks,
  createPopulatedWorld,
  walkRunOptions,
} from '../../testing/index.ts'

const KINDS = ['node', 'pool', 'class', 'volume', 'snapshot', 'virtualMachine'] as const

/** A record as a newer version may have it: something is added to each of its parts. */
interface Newer {
  readonly newer?: true
  readonly meta: { readonly newer?: true; readonly uid: string }
  readonly spec?: { readonly newer?: true }
  readonly status?: {
    readonly newer?: true
    readonly replicas?: readonly { readonly newer?: true; readonly node: string }[]
  }
}

function withNewer(record: Newer): Newer {
  const newer = true
  const { meta, spec, status } = record
  const replicas = status?.replicas?.map((replica) => ({ ...replica, newer }) as const)
  return {
    ...record,
    newer,
    meta: { ...meta, newer },
    ...(spec && { spec: { ...spec, newer } }),
    ...(status && { status: { ...status, newer, ...(replicas && { replicas }) } }),
  }
}

/** Parts of a record that have lost what was added. */
function lostParts(before: Newer, after: Newer): string[] {
  const parts = (['meta', 'spec', 'status'] as const).filter(
    (part) => before[part] && !after[part]?.newer,
  )

  const nodes = new Set(before.status?.replicas?.map(({ node }) => node))
  const replicas = after.status?.replicas?.filter(({ newer, node }) => nodes.has(node) && !newer)
  return [
    ...parts,
    ...(after.newer ? [] : ['record']),
    ...(replicas?.map(({ node }) => node) ?? []),
  ]
}

const recordsOf = (state: StateView) =>
  KINDS.flatMap((kind) => {
    const table = state.table(kind)
    return table.sortedIds().map((id) => ({ kind, id, value: table.get(id) as Newer }))
  })

it('an update preserves record fields that a newer version has added', async () => {
  const keeps = fc.property(arbitraryWalks(30), (actions) => {
    const world = createPopulatedWorld()
    for (const action of actions) {
      for (const command of actionToCommands(world, action)) {
        const before = recordsOf(world.state).map((one) => ({
          ...one,
          value: withNewer(one.value),
        }))

        world.state.apply(before as unknown as Write[], world.state.revision)

        try {
          world.decide(command)
        } catch (error) {
          if (!(error instanceof KeelsonError)) throw error
        }

        for (const { id, kind, value } of before) {
          const after = world.state.table(kind).get(id) as Newer | undefined
          if (after?.meta.uid !== value.meta.uid) continue

          // Whoever sends a whole spec replaces it.
          const isMeant = (part: string) =>
            part === 'spec' && command.type === 'UpdateVirtualMachine'

          const lost = lostParts(value, after).filter((part) => !isMeant(part))
          expect(lost, `${command.type} of ${kind}/${id}`).toEqual([])
        }
      }
    }
  })

  await fc.assert(keeps, walkRunOptions(60))
})
