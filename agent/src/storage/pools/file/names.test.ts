import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  parseSnapshotFileName,
  parseTrashFileName,
  parseVolumeFileName,
  snapshotFileName,
  trashFileName,
  volumeFileName,
} from './names.ts'

const label = fc.stringMatching(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/)
const volume = fc.record({ name: label, uid: label })
const method = fc.constantFrom('Reflink' as const, 'Copy' as const)
const snapshot = fc.record({ name: label, uid: label, volumeUid: label, method })

describe('file names in a file pool', () => {
  it('parse back to the volume or snapshot metadata that they were built from, and fit in 255 characters', async () => {
    await fc.assert(
      fc.property(volume, snapshot, fc.nat(), (v, s, removedAt) => {
        expect(parseVolumeFileName(volumeFileName(v))).toEqual(v)
        expect(parseSnapshotFileName(snapshotFileName(s))).toEqual(s)
        const trashed = trashFileName('snapshot', snapshotFileName(s), removedAt)
        expect(parseTrashFileName(trashed)).toEqual({ kind: 'snapshot', removedAt })
        expect(trashed.length).toBeLessThanOrEqual(255)
      }),
    )
  })
  it("are unambiguous: a volume's file name never parses as a snapshot's, or vice versa", async () => {
    await fc.assert(
      fc.property(volume, snapshot, (v, s) => {
        expect(parseSnapshotFileName(volumeFileName(v))).toBeUndefined()
        expect(parseVolumeFileName(snapshotFileName(s))).toBeUndefined()
      }),
    )
  })
  it.each([
    'disk.img',
    'data.uid.img.bak',
    'data.uid.img (deleted)',
    'Data.uid.img',
    'data.uid.other.link.img',
    '../data.uid.img',
    '.data.uid.img.tmp',
    '17.volume.notes.txt',
    '17.snapshot.data.uid.img',
    'soon.volume.data.uid.img',
  ])(
    'do not parse as a volume, snapshot or trash entry if they break the naming scheme: %s',
    (name) => {
      expect(parseVolumeFileName(name)).toBeUndefined()
      expect(parseSnapshotFileName(name)).toBeUndefined()
      expect(parseTrashFileName(name)).toBeUndefined()
    },
  )
})
