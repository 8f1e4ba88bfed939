/** Random values for the requests of one caller. */
import { localName, type ObjectMeta } from '@keelson/shared/model'
import type { Rng } from '@keelson/shared/runtime'
import type { RecordKind, StateView } from '../../coordinator/src/state/index.ts'

/** The tenants that make calls. */
export const TENANTS = ['shop', 'bank'] as const

export interface Draw {
  readonly state: StateView
  /** Empty for the administrator. */
  readonly tenant: string
  chance(probability: number): boolean
  pick<T>(choices: readonly T[]): T
  maybe(probability: number, fields: () => object): object
  /** Up to `usual` entries, and now and then `limit`. */
  list<T>(usual: number, limit: number, entry: (index: number) => T): T[]
  /** Mostly the name of one of the caller's objects, otherwise of anybody's; short or not. */
  existing(kind: RecordKind): string
  /** Name, labels and owner of a new object. Names are few, so that they are reused. */
  fresh(kind: RecordKind): { readonly name: string; readonly labels: object }
  /** Mostly an address in the network. */
  address(network: string): string
}

/** Draws for a caller. */
export function createDraw(rng: Rng, state: StateView, tenant: string): Draw {
  const below = (limit: number): number => Math.floor(rng.next() * limit)
  const chance: Draw['chance'] = (probability) => rng.next() < probability
  const pick: Draw['pick'] = (choices) => choices[below(choices.length)]!
  const maybe: Draw['maybe'] = (probability, fields) => (chance(probability) ? fields() : {})

  function freshName(kind: RecordKind): string {
    if (kind === 'tenant') return `${pick(TENANTS)}${pick(['', '-dev'])}`
    if (kind === 'ovsBridge') return pick(['public', 'br-ex', 'br0'])

    // All callers use the same names. One is also a property of every JavaScript object.
    return chance(0.15) ? 'constructor' : `${kind.slice(0, 2)}${below(4)}`
  }

  return {
    state,
    tenant,
    chance,
    pick,
    maybe,
    list: (usual, limit, entry) =>
      Array.from({ length: chance(0.02) ? limit : below(usual + 1) }, (_, index) => entry(index)),
    existing(kind) {
      const all = [...state.table(kind).values()].map((one) => (one as { meta: ObjectMeta }).meta)
      const own = all.filter((meta) => (meta.tenant ?? '') === tenant)
      const id = pick(own.length > 0 && chance(0.8) ? own : all)?.name ?? 'missing'
      return chance(0.5) ? localName(id) : id
    },
    fresh: (kind) => ({
      name: freshName(kind),
      labels: { app: pick(['a', 'b']) },
      ...maybe(0.1, () => ({ tenant: freshName('tenant') })),
    }),
    address(network) {
      const subnet = pick(state.table('network').get(network)?.spec.subnets ?? [])
      if (!subnet || chance(0.1)) return pick(['10.0.0.5', 'FD00:1::5', 'fd00:1::6%eth0.1'])
      return subnet.cidr.replace(/0?\/\d+$/, String(below(12)))
    },
  }
}
