/** Formats bundle plans and component status. */
import type { BundlePlan, ComponentStatus, ComponentStep } from '@keelson/shared/bundles'
import { type Column, renderTable, type View } from '../../output/index.ts'

const WORDS = {
  first: 'install',
  create: 'install',
  change: 'change',
  keep: 'as it is',
  leave: 'left out',
  spare: 'left over',
} as const satisfies Record<ComponentStep['action'], string>

const common = [
  { title: 'COMPONENT', cell: (row: { readonly component: string }) => row.component },
  { title: 'VERSION', cell: (row: { readonly version: string }) => row.version || '-' },
] as const

const STEPS: readonly Column<ComponentStep>[] = [
  ...common,
  { title: 'OUTCOME', cell: ({ action }) => WORDS[action] },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

const STATES: readonly Column<ComponentStatus>[] = [
  ...common,
  {
    title: 'STATE',
    cell: ({ state }) => state,
    tone: (state) => (state === 'failed' ? 'bad' : state === 'ready' ? 'good' : 'plain'),
  },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

/** A plan, in the order in which it happens. */
export function planView({ lacks, steps }: BundlePlan): View {
  return {
    json: { lacks, steps },
    names: steps.map(({ component }) => `component/${component}`),
    human: (style) => renderTable(STEPS, steps, style),
  }
}

/** How components fare. */
export function statusView(items: readonly ComponentStatus[]): View {
  const ready = items.filter(({ state }) => state === 'ready').length
  return {
    json: { items },
    names: items.map(({ component }) => `component/${component}`),
    human: (style) =>
      `${renderTable(STATES, items, style)}\n${ready} of ${items.length} components are ready\n`,
  }
}
