import { describe, expect, it } from 'vitest'
import { eventId, poolId, recordKey } from './records.ts'
import { parseRecordKey, RECORD_KINDS } from './schema-versions.ts'

describe('keys', () => {
  it.each(RECORD_KINDS)('of kind %s can be read back, also with slashes in the id', (kind) => {
    for (const id of ['a', poolId('n1', 'local'), 'n1/cpu']) {
      expect(parseRecordKey(recordKey(kind, id))).toEqual({ kind, id })
    }
  })

  it("are unambiguous: no kind's prefix begins another kind's keys", () => {
    for (const kind of RECORD_KINDS) {
      for (const other of RECORD_KINDS) {
        if (kind !== other) expect(`${other}/`.startsWith(`${kind}/`)).toBe(false)
      }
    }
  })

  it.each(['volume', 'volume/', '', '/a'])('do not include the malformed "%s"', (key) => {
    expect(() => parseRecordKey(key)).toThrow(expect.objectContaining({ code: 'DATA_LOSS' }))
  })

  it('of an unknown kind are attributed to a newer version', () => {
    const newer = { code: 'FAILED_PRECONDITION', reason: 'newer-records' }
    expect(() => parseRecordKey('zebra/a')).toThrow(expect.objectContaining(newer))
  })

  it('of events sort by sequence number', () => {
    const numbers = [0, 9, 10, 99, 100, 123_456_789, Number.MAX_SAFE_INTEGER]
    const ids = numbers.map(eventId)
    expect(ids.toSorted()).toEqual(ids)
  })
})
