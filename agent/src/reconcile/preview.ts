/** What makers would do: the same looks and plans as in `making.ts`, and no steps. */
import type { DesiredItem } from '@keelson/shared/model'
import { describeError } from './failures.ts'
import type { CreateMaker, Fate, Maker, MakerStep } from './maker.ts'
import { fateOf } from './making.ts'

/** A thing with the step that it needs next, or with how it fares if that is none. */
export interface PlannedItem {
  readonly wanted: DesiredItem
  readonly next: MakerStep | Fate
}

/** Plans what is wanted of the kinds of these makers; nothing is changed. */
export async function planItems(
  makers: readonly CreateMaker[],
  wanted: readonly DesiredItem[],
): Promise<readonly PlannedItem[]> {
  if (wanted.length === 0) return []
  const planned = makers.map(async (create) => {
    const maker = create(() => undefined)
    const own = wanted.filter(({ kind }) => kind === maker.kind)
    const items = await Promise.all(own.map((item) => planItem(maker, item)))
    await maker.stop()
    return items
  })
  return (await Promise.all(planned)).flat()
}

async function planItem(maker: Maker, wanted: DesiredItem): Promise<PlannedItem> {
  try {
    const seen = (await maker.observe(AbortSignal.any([]))).get(wanted.uid)
    return { wanted, next: maker.plan(wanted, seen) ?? fateOf(wanted, seen) }
  } catch (error) {
    return { wanted, next: { phase: 'Failed', message: describeError(error), status: {} } }
  }
}
