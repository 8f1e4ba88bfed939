/**
 * Builds Grafana panels (stats, time series, bars, logs and tables) from a title, queries and a
 * value format. `dashboard.ts` lays them out.
 */

/** How a number is written; Grafana's names of units. */
export type Unit =
  'bytes' | 'Bps' | 'celsius' | 'ops' | 'percentunit' | 's' | 'short' | 'dateTimeFromNow'

/** From which number on a value gets a colour; below all of them it has the first. */
export type ColourThresholds = readonly [
  lowest: string,
  ...(readonly [from: number, colour: string])[],
]

/** How numbers look. */
export interface ValueFormat {
  readonly unit?: Unit
  readonly colours?: ColourThresholds
  /** Words in place of numbers. */
  readonly words?: Readonly<Record<number, string>>
  readonly decimals?: number
  readonly min?: number
  readonly max?: number
  /** Stands where there is no value. */
  readonly nothing?: string
}

/** A panel without its place and its source of data. */
export interface Panel {
  readonly type: string
  readonly title: string
  readonly targets: readonly QueryTarget[]
  readonly options: object
  readonly transformations?: readonly object[]
  readonly fieldConfig: { readonly defaults: object; readonly overrides: readonly object[] }
}

/** A query as Grafana has it. */
export interface QueryTarget {
  readonly expr: string
  readonly legendFormat?: string
  readonly format?: string
  readonly instant?: boolean
  readonly maxLines?: number
}

/** What is right at 0. */
export const EXPECT_ZERO: ColourThresholds = ['green', [1, 'red']]
/** What is usual at 0, and worth a look otherwise. */
export const FEW: ColourThresholds = ['green', [1, 'orange']]
/** What fills up. */
export const FILL_LEVEL: ColourThresholds = ['green', [0.8, 'orange'], [0.9, 'red']]
/** What is wrong below 0. */
export const EXPECT_NON_NEGATIVE: ColourThresholds = ['red', [0, 'green']]
/** Yes and no, where no is wrong. */
export const EXPECT_YES: ValueFormat = {
  words: { 0: 'no', 1: 'yes' },
  colours: ['red', [1, 'green']],
}

/** The same, or 0 where nothing matches; still nothing while no coordinator leads. */
export function orZero(query: string): string {
  return `${query} or 0 * max(keelson_agent_sessions)`
}

/** Of many lines those that are highest now. */
export function topSeries(count: number, query: string): string {
  const now = query.replace(/\bkeelson_\w+(\{[^}]*\})?(\[\w+\])?/g, '$& @ end()')
  return `(${query}) and topk(${count}, ${now})`
}

/** One number, large. Without colours it is neither good nor bad. */
export function stat(title: string, query: string, look: ValueFormat = {}): Panel {
  return panel({
    type: 'stat',
    title,
    look: { colours: ['text'], ...look },
    targets: [{ expr: query, instant: true }],
    options: {
      colorMode: 'value',
      graphMode: 'none',
      justifyMode: 'center',
      textMode: 'value',
      reduceOptions: { calcs: ['lastNotNull'] },
    },
  })
}

/** Words that have one colour wherever they name a line. */
const TINTS: Readonly<Record<string, string>> = {
  Ready: 'green',
  Running: 'green',
  Degraded: 'orange',
  Failed: 'red',
  Starting: 'blue',
  Stopped: 'text',
  Pending: 'yellow',
  Unknown: 'orange',
  fatal: 'dark-red',
  error: 'red',
  warn: 'orange',
  info: 'blue',
  debug: 'text',
}

/** Lines over time: a query for each, or one whose labels name them. */
export function lines(
  title: string,
  queries: Readonly<Record<string, string>>,
  { colours: _, isStacked = false, ...look }: ValueFormat & { readonly isStacked?: boolean } = {},
): Panel {
  return panel({
    type: 'timeseries',
    title,
    look: { min: 0, ...look },
    targets: Object.entries(queries).map(([name, expr]) => ({ expr, legendFormat: name })),
    // Colours tell lines apart here, not good from bad.
    color: { mode: 'palette-classic' },
    custom: {
      lineWidth: 1,
      fillOpacity: isStacked ? 40 : 0,
      showPoints: 'never',
      ...(isStacked && { stacking: { mode: 'normal' } }),
    },
    overrides: Object.entries(isStacked ? TINTS : {}).map(([name, fixedColor]) =>
      overrideOf(name, { color: { mode: 'fixed', fixedColor } }),
    ),
    options: {
      legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
      tooltip: { mode: 'multi', sort: 'desc' },
    },
  })
}

/** Lines of logs, the newest first. */
export function logsPanel(title: string, query: string): Panel {
  return panel({
    type: 'logs',
    title,
    targets: [{ expr: query, maxLines: 500 }],
    options: {
      enableLogDetails: true,
      showTime: true,
      sortOrder: 'Descending',
      wrapLogMessage: true,
    },
  })
}

/** A bar for each thing that the labels name. */
export function barsPanel(
  title: string,
  name: string,
  query: string,
  look: ValueFormat = {},
): Panel {
  return panel({
    type: 'bargauge',
    title,
    look: { min: 0, ...look },
    targets: [{ expr: query, legendFormat: name, instant: true }],
    options: {
      displayMode: 'basic',
      orientation: 'horizontal',
      showUnfilled: true,
      valueMode: 'color',
      reduceOptions: { calcs: ['lastNotNull'] },
    },
  })
}

/** A column of a table: a query with a value for each row. */
export interface TableColumn extends ValueFormat {
  readonly query: string
  /** A bar beside the number. */
  readonly isBar?: boolean
}

/** A table with a row for everything that the labels name. */
export interface TableOptions {
  /** Labels with the titles of their columns. */
  readonly labels: Readonly<Record<string, string>>
  /** Answers with each row, whatever its value. */
  readonly query: string
  readonly columns?: Readonly<Record<string, TableColumn>>
  /** What a click on the first column opens. */
  readonly link?: string
  /** Of the first column, in pixels, where names are long. */
  readonly width?: number
  /** Titles of columns; "-" in front of one means that the highest comes first. */
  readonly order?: readonly string[]
}

/** A table of the present. */
export function table(
  title: string,
  { columns = {}, labels, link, order = [], query, width }: TableOptions,
): Panel {
  const queries = [query, ...Object.values(columns).map((column) => column.query)]
  const targets = queries.map((expr) => ({ expr, format: 'table', instant: true }))

  // The value of a single query has no letter.
  const [rows = '', ...values] =
    queries.length === 1 ? ['Value'] : queries.map((_, index) => `Value #${queryRefId(index)}`)

  const titles = Object.keys(columns)
  const shown = { ...labels, ...Object.fromEntries(values.map((one, at) => [one, titles[at]!])) }
  return panel({
    type: 'table',
    title,
    targets,
    custom: { align: 'left', minWidth: 80 },
    overrides: [
      ...Object.entries(columns).map(([name, column]) => overrideOf(name, cellOf(column))),
      overrideOf(Object.values(labels)[0]!, {
        ...(link !== undefined && { links: [{ title: 'Open', url: link }] }),
        ...(width !== undefined && { 'custom.width': width }),
      }),
    ],
    options: {
      cellHeight: 'sm',
      showHeader: true,
      sortBy: order.map((name) => {
        return { displayName: name.replace(/^-/, ''), desc: name.startsWith('-') }
      }),
    },
    transformations: [
      { id: 'merge', options: {} },
      {
        id: 'organize',
        options: {
          excludeByName: { Time: true, [rows]: true },
          indexByName: Object.fromEntries(Object.keys(shown).map((name, index) => [name, index])),
          renameByName: shown,
        },
      },
    ],
  })
}

/** The look of values goes where Grafana has it. */
function panel({
  color,
  custom,
  look = {},
  overrides = [],
  ...panel
}: Omit<Panel, 'fieldConfig'> & {
  readonly look?: ValueFormat
  readonly color?: object
  readonly custom?: object
  readonly overrides?: readonly object[]
}): Panel {
  const defaults = { ...defaultsOf(look), ...(color && { color }), ...(custom && { custom }) }
  return { ...panel, fieldConfig: { defaults, overrides } }
}

function cellOf(column: TableColumn) {
  const cell = column.isBar
    ? { type: 'gauge', mode: 'basic', valueDisplayMode: 'text' }
    : { type: column.colours ? 'color-text' : 'auto' }

  return { ...defaultsOf(column), 'custom.cellOptions': cell }
}

/** What differs for the line or column with a title. */
function overrideOf(title: string, properties: object) {
  return {
    matcher: { id: 'byName', options: title },
    properties: Object.entries(properties).map(([id, value]) => ({ id, value })),
  }
}

function defaultsOf({ colours, decimals, max, min, nothing, unit = 'short', words }: ValueFormat) {
  const [lowest = 'text', ...steps] = colours ?? []
  return {
    unit,
    ...(decimals !== undefined && { decimals }),
    ...(min !== undefined && { min }),
    ...(max !== undefined && { max }),
    ...(nothing !== undefined && { noValue: nothing }),
    ...(words && { mappings: [{ type: 'value', options: wordsOf(words) }] }),
    ...(colours && {
      color: { mode: 'thresholds' },
      thresholds: {
        mode: 'absolute',
        steps: [
          { color: lowest, value: null },
          ...steps.map(([value, color]) => ({ color, value })),
        ],
      },
    }),
  } as Readonly<Record<string, unknown>>
}

function wordsOf(words: Readonly<Record<number, string>>) {
  return Object.fromEntries(Object.entries(words).map(([value, text]) => [value, { text }]))
}

/** "A" for the first query: how Grafana tells their answers apart. */
export function queryRefId(index: number): string {
  return String.fromCharCode(65 + index)
}
