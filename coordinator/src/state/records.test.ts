import { describe, expect, it } from 'vitest'
import { eventId, poolId, recordKey } from './records.ts'
import { parseRecordKey, RECORD_KINDS } from './schema-versions.ts'

describe('store keys of records', () => {
  it.each(RECORD_KINDS)(
    'of kind %s can be parsed back, even if the ID contains slashes',
    (kind) => {
      for (const id of ['a', poolId('n1', 'local'), 'n1/cpu']) {
        expect(parseRecordKey(recordKey(kind, id))).toEqual({ kind, id })
      }
    },
  )

  it('are unambiguous: the key prefix of one record kind never matches keys of another kind', () => {
    for (const kind of RECORD_KINDS) {
      for (const other of RECORD_KINDS) {
        if (kind !== other) expect(`${other}/`.startsWith(`${kind}/`)).toBe(false)
      }
    }
  })

  it.each(['volume', 'volume/', '', '/a'])(
    'fail to parse with DATA_LOSS if they are malformed, such as "%s"',
    (key) => {
      expect(() => parseRecordKey(key)).toThrow(expect.objectContaining({ code: 'DATA_LOSS' }))
    },
  )

  it('are refused as coming from a newer version if their record kind is unknown', () => {
    const newer = { code: 'FAILED_PRECONDITION', reason: 'newer-records' }
    expect(() => parseRecordKey('zebra/a')).toThrow(expect.objectContaining(newer))
  })

  it('sort events by their sequence number', () => {
    const numbers = [0, 9, 10, 99, 100, 123_456_789, Number.MAX_SAFE_INTEGER]
    const ids = numbers.map(eventId)
    expect(ids.toSorted()).toEqual(ids)
  })
})
