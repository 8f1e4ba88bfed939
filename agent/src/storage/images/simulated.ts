/** Images of hosts that do not exist: they have them at once. */
import type { Fate, StartMaking } from '../../reconcile/index.ts'
import { KIND } from './driver.ts'
import { type ImageStatus, readImageSpec } from './spec.ts'

/** Every image has a disk of this size. */
const SIZE_BYTES = 2 * 2 ** 30

/** Has every volume get its image at once. */
export const simulateImages: StartMaking = ({ onChange }) => {
  let fates: ReadonlyMap<string, Fate> = new Map()
  return {
    offer(wanted) {
      const own = wanted.filter(({ kind }) => kind === KIND)
      const isNews = own.length > 0 || fates.size > 0
      fates = new Map(
        own.map(({ spec, uid }) => {
          const written = readImageSpec(spec).volumes.map((volume) => volume.uid)
          const status: ImageStatus = { sizeBytes: SIZE_BYTES, format: 'qcow2', written }
          return [uid, { phase: 'Ready', message: '', status }] as const
        }),
      )
      if (isNews) onChange()
    },
    observed: () => [...fates].map(([uid, fate]) => ({ kind: KIND, uid, ...fate })),
    kinds: () => [KIND],
    stop: async () => undefined,
  }
}
