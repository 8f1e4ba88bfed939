import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { shareEmptyCollections } from './empty-collections.ts'

describe('a record whose empty arrays and objects are replaced by shared instances', () => {
  it('serializes to the text that it was parsed from', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = `{"__proto__":{},"value":${JSON.stringify(value)}}`
        expect(JSON.stringify(shareEmptyCollections(JSON.parse(text)))).toBe(text)
      }),
    )
  })

  it('uses the same immutable empty instances as other records', () => {
    const parse = () => shareEmptyCollections(JSON.parse('{"labels":{},"disks":[{"tags":[]}]}'))
    const [one, other] = [parse(), parse()]
    expect(one.labels).toBe(other.labels)
    expect(one.disks[0].tags).toBe(other.disks[0].tags)
    expect(() => one.disks[0].tags.push('ssd')).toThrow(TypeError)
    expect(() => Object.assign(one.labels, { rack: 'r1' })).toThrow(TypeError)
  })
})
