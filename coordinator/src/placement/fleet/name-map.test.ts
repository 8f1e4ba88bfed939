import * as fc from 'fast-check'
import { it } from 'vitest'
import { createNameMap, type NameMap } from './name-map.ts'

interface Thing {
  readonly name: string
  readonly step: number
}

/** Runs of names, long enough to trigger compaction and a new shared index. */
const steps = fc.array(
  fc.record({
    is: fc.constantFrom('put', 'put', 'remove', 'copy', 'thin'),
    which: fc.nat(),
    first: fc.integer({ min: 0, max: 3_000 }),
    count: fc.constantFrom(1, 20, 2_500),
  }),
  { maxLength: 25, size: 'max' },
)

it('a name map and its copies behave like independent Maps', async () => {
  const isAsMaps = fc.property(steps, (all) => {
    const pairs: [NameMap<Thing>, Map<string, Thing>][] = [[createNameMap(), new Map()]]
    for (const [step, { count, first, is, which }] of all.entries()) {
      const [roster, map] = pairs[which % pairs.length]!
      const stays = ({ name }: Thing) => Number(name) % 3 > 0
      if (is === 'copy') {
        pairs.push([roster.copy(), new Map(map)])
      } else if (is === 'thin') {
        pairs.push([
          roster.copy((thing) => (stays(thing) ? thing : undefined)),
          new Map([...map].filter(([, thing]) => stays(thing))),
        ])
      } else {
        for (let number = first; number < first + count; number++) {
          const thing = { name: String(number), step }
          const before = is === 'put' ? roster.put(thing) : roster.remove(thing.name)
          if (before !== map.get(thing.name)) return false
          if (is === 'put') map.set(thing.name, thing)
          else map.delete(thing.name)
        }
      }
    }

    const names = Array.from({ length: 5_500 }, (_, number) => String(number))
    return pairs.every(([roster, map]) => {
      const things = roster.values()
      return (
        [roster.size, things.length].every((size) => size === map.size) &&
        [...map.values()].every((thing, place) => thing === things[place]) &&
        names.every(
          (name) => roster.get(name) === map.get(name) && roster.has(name) === map.has(name),
        )
      )
    })
  })

  await fc.assert(isAsMaps, { numRuns: 60 })
})
