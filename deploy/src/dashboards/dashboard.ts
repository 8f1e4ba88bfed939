/** Lays out rows of panels and renders them as a Grafana dashboard's JSON. */
import { type Panel, queryRefId } from './panels.ts'

/** The definition of a Grafana dashboard. */
export interface Dashboard {
  /** Part of the dashboard's URL. Never change it: links and bookmarks contain it. */
  readonly uid: string
  readonly title: string
  /** The question that it answers. */
  readonly description: string
  /** The type of data source to query (default: prometheus). */
  readonly source?: 'prometheus' | 'loki'
  /** The variables at the top of the dashboard, by name. */
  readonly choices?: Readonly<Record<string, DashboardVariable>>
  readonly rows: readonly PanelRow[]
}

/** A variable that queries refer to as "$name". */
export type DashboardVariable =
  | {
      readonly title: string
      /** "label_values(…)". */
      readonly query: string
      /** Whether several, and all, can be chosen. */
      readonly isMany?: boolean
    }
  /** Fixed values by display name. The first is the default. */
  | { readonly title: string; readonly options: Readonly<Record<string, string>> }
  /** A free-text field. */
  | { readonly title: string; readonly typed: true }

/** Panels beside each other, equally wide; the height is in Grafana's steps of 38 pixels. */
export type PanelRow = readonly [height: number, ...panels: (Panel | readonly [Panel, number])[]]

const COLUMNS = 24

/** The file that Grafana reads. */
export function renderDashboard(dashboard: Dashboard): unknown {
  const { choices = {}, description, rows, source = 'prometheus', title, uid } = dashboard
  const datasource = { type: source, uid: '$source' }
  let y = 0
  const panels = rows.flatMap(([h, ...row]) => {
    const top = y
    y += h
    return widthsOf(row).map(({ panel, w, x }) => ({
      ...panel,
      datasource,
      gridPos: { h, w, x, y: top },
      targets: panel.targets.map((target, index) => ({
        refId: queryRefId(index),
        datasource,
        ...target,
      })),
    }))
  })

  return {
    uid,
    title: `Keelson: ${title}`,
    description,
    tags: ['keelson'],
    editable: true,
    graphTooltip: 1,
    schemaVersion: 41,
    refresh: '30s',
    timezone: 'browser',
    time: { from: 'now-6h', to: 'now' },
    links: [{ type: 'dashboards', title: 'Keelson', tags: ['keelson'], keepTime: true }],
    templating: {
      list: [
        { type: 'datasource', name: 'source', label: 'Source', query: source },
        ...Object.entries(choices).map(([name, choice]) => ({
          name,
          label: choice.title,
          ...('query' in choice && { ...asked(choice), datasource }),
          ...('options' in choice && listed(choice.options)),
          ...('typed' in choice && { type: 'textbox', query: '' }),
        })),
      ],
    },
    panels: panels.map((panel, index) => ({ id: index + 1, ...panel })),
  }
}

function asked({ isMany = false, query }: { query: string; isMany?: boolean }) {
  const all = { includeAll: true, allValue: '.+', current: { text: 'All', value: '$__all' } }
  return { type: 'query', query, refresh: 2, sort: 1, ...(isMany && { multi: true, ...all }) }
}

function listed(options: Readonly<Record<string, string>>) {
  const all = Object.entries(options).map(([text, value]) => ({ text, value }))
  const query = all.map(({ text, value }) => `${text} : ${value}`).join(', ')
  return { type: 'custom', query, options: all, current: all[0] }
}

/** Panels with a width keep it, the others share the rest. */
function widthsOf(row: readonly (Panel | readonly [Panel, number])[]) {
  const all = row.map((one) => ('title' in one ? ([one, undefined] as const) : one))
  const taken = all.reduce((sum, [, width = 0]) => sum + width, 0)
  const sharing = all.filter(([, width]) => width === undefined).length
  let x = 0
  return all.map(([panel, width]) => {
    const w = width ?? Math.floor((COLUMNS - taken) / sharing)
    const placed = { panel, w, x }
    x += w
    return placed
  })
}
