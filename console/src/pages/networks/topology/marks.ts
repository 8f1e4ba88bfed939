/** Decides which boxes of the diagram a trace passes, and where it ends. */
import type { TracePacketsResponse } from '@keelson/shared/web'
import type { ResourceBox } from './graph.ts'

/** The result of a trace by box ID. */
export type TraceMarks = ReadonlyMap<string, 'passes' | 'blocked'>

/** `to` is a VM's name or an address. */
export function marksOf(
  boxes: readonly Pick<ResourceBox, 'addresses' | 'id'>[],
  { arrives, steps }: Pick<TracePacketsResponse, 'arrives' | 'steps'>,
  { from, to }: { readonly from: string; readonly to: string },
): TraceMarks {
  const source = `vm/${from}`
  const marks = new Map<string, 'passes' | 'blocked'>([[source, 'passes']])
  for (const { passes, subject } of steps) marks.set(subject, passes ? 'passes' : 'blocked')

  const target = boxes.find(({ addresses, id }) => id === `vm/${to}` || addresses?.includes(to))
  if (target) marks.set(target.id, arrives ? 'passes' : 'blocked')

  // Security groups, nodes and outside addresses have no box, and a blocked trace needs a mark.
  const isShown = arrives || boxes.some(({ id }) => marks.get(id) === 'blocked')
  return isShown ? marks : marks.set(source, 'blocked')
}
