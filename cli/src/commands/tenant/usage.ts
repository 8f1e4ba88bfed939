/** `keelson usage show`: report daily resource usage per tenant, for billing. */
import { TenantServiceService, type TenantUsage } from '@keelson/shared/api'
import { listEvery } from '../../client/index.ts'
import { type Column, csv, renderTable, size } from '../../output/index.ts'
import { choice, defineVerb, optionalArgument, text, toggle } from '../../verb/index.ts'

const hours = (value: number) => (value === 0 ? '' : value.toFixed(2))

/** `usage show`. */
export const usage = defineVerb({
  name: 'show',
  summary: 'report daily resource usage per tenant, for billing',
  description:
    'Reports resource-hours and traffic for each tenant, excluding its descendants. The current ' +
    'day can be five minutes behind.',
  args: {
    name: optionalArgument(
      'report this tenant and its descendants (default: all tenants)',
      'tenant',
    ),
  },
  flags: {
    firstDay: text('day', 'first day, such as 2026-12-01 (default: the oldest on record)'),
    lastDay: text('day', 'last day (default: today)'),
    by: choice(
      ['tenant', 'app'],
      'print a row for each tenant or each managed app (default: tenant)',
    ),
    csv: toggle('print CSV'),
  },
  examples: [
    'usage show shop --first-day 2026-12-01 --last-day 2026-12-31',
    'usage show --csv > december.csv',
    'usage show shop --by app',
  ],
  async run({ args: { name = '' }, flags, session }) {
    const client = await session.client()
    const byApp = flags.by === 'app'
    const days = { fromDay: flags.firstDay ?? '', toDay: flags.lastDay ?? '' }
    const request = { tenant: name, ...days, ...(byApp && { byApp }) }
    const items = await listEvery(
      client,
      TenantServiceService.listTenantUsage,
      request,
      ({ usage: rows }) => rows,
    )

    const rows = items.map((one) => ({ ...rowOf(one), ...(!byApp && trailingColumnsOf(one)) }))

    // Scripts may read columns by position, so those of all classes and devices come first.
    const titles = items.flatMap((one) => Object.keys(rowOf(one)))
    const blank = Object.fromEntries(titles.map((title) => [title, '']))
    const table = rows.map((row): Row => ({ ...blank, ...row }))
    await session.print({
      json: { usage: rows },
      names: [...new Set(items.map(({ tenant }) => `tenant/${tenant}`))],
      human: (style) =>
        flags.csv ? csv(table, true) : renderTable(columnsOf(table), table, style),
    })
  },
})

type Row = Readonly<Record<string, string | number>>

/** One column for each storage class and device type that was used. */
function rowOf(one: TenantUsage): Row {
  const named = (values: Readonly<Record<string, number>>, title: (name: string) => string) =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [title(name), value]))

  return {
    tenant: one.tenant,
    day: one.day,
    ...(one.app !== undefined && { app: one.app }),
    cpuHours: one.cpuHours,
    memoryGibHours: one.memoryGibHours,
    ...named(one.storageGibHours, (name) => `storageGibHours${name && `:${name}`}`),
    ...(one.app === undefined && { snapshotGibHours: one.snapshotGibHours }),
    ...named(one.deviceHours, (name) => `deviceHours:${name}`),
  }
}

/** The columns after those of storage classes and devices. */
const TRAILING = [
  'externalAddressHours',
  'backupGibHours',
  'sentBytes',
  'receivedBytes',
  'externalSentBytes',
  'externalReceivedBytes',
] as const

function trailingColumnsOf(one: TenantUsage): Row {
  return Object.fromEntries(TRAILING.map((field) => [field, Number(one[field] ?? 0)]))
}

function columnsOf(rows: readonly Row[]): Column<Row>[] {
  const titles = [...new Set(rows.flatMap(Object.keys))]
  return titles.map((title) => ({
    title: title.replaceAll(/([A-Z])/g, ' $1').toUpperCase(),
    right: !['app', 'day', 'tenant'].includes(title),
    cell(row) {
      const value = row[title]
      if (typeof value !== 'number') return value ?? ''
      return title.endsWith('Bytes') && value > 0 ? size(BigInt(value)) : hours(value)
    },
  }))
}
