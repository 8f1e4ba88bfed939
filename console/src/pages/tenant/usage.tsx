/** The daily resource usage of a tenant or of one of its apps, for billing. */
import type { TenantUsage } from '@keelson/shared/model'
import { listTenantUsage, serverNow } from '@keelson/shared/web'
import { CopyCommand, Section } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { roundedNumber } from '../../format.ts'

const DAY_MS = 86_400_000
const SHOWN_DAYS = 30
/** The coordinator looks as often. */
const LOOK_MS = 300_000

const sum = (amounts: Readonly<Record<string, number>>) =>
  Object.values(amounts).reduce((total, one) => total + one, 0)

type Measure = readonly [title: string, of: (day: TenantUsage) => number]

const APP_MEASURES: readonly Measure[] = [
  ['CPU hours', ({ cpuHours }) => cpuHours],
  ['GiB hours of memory', ({ memoryGibHours }) => memoryGibHours],
  ['GiB hours of volumes', ({ storageGibHours }) => sum(storageGibHours)],
]

const MEASURES: readonly Measure[] = [
  ...APP_MEASURES,
  ['GiB hours of backups', ({ backupGibHours = 0 }) => backupGibHours],
  ['Hours of external addresses', ({ externalAddressHours = 0 }) => externalAddressHours],
  ['GiB sent to external networks', ({ externalSentBytes = 0 }) => externalSentBytes / 2 ** 30],
]

export function Usage({ app, of: tenant }: { readonly app?: string; readonly of: string }) {
  const now = serverNow()
  const days = Array.from({ length: SHOWN_DAYS }, (_, index) =>
    new Date(now - (SHOWN_DAYS - 1 - index) * DAY_MS).toISOString().slice(0, 10),
  )

  const question = { tenant, fromDay: days[0]!, pageSize: 1000, ...(app && { byApp: true }) }
  const usage = useQuery(listTenantUsage, question, { everyMs: LOOK_MS }).value
  const rows = usage?.usage.filter((one) => one.app === app) ?? []
  if (!usage || rows.length === 0) return null
  return (
    <Section
      title="Daily usage"
      note={`the last ${SHOWN_DAYS}`}
      aside={
        <CopyCommand
          command={`keelson usage show ${tenant}${app ? ' --by app' : ''}`}
          look="icon"
        />
      }
    >
      {usage.nextPageToken !== '' && (
        <p class="dim">Too many rows to total here. Run keelson usage show for the full report.</p>
      )}
      {usage.nextPageToken === '' &&
        (app ? APP_MEASURES : MEASURES).map(([title, of]) => {
          const amounts = days.map((day) =>
            rows.filter((one) => one.day === day).reduce((all, one) => all + of(one), 0),
          )

          return <Days key={title} title={title} days={days} amounts={amounts} />
        })}
    </Section>
  )
}

function Days({
  amounts,
  days,
  title,
}: {
  readonly title: string
  readonly days: readonly string[]
  readonly amounts: readonly number[]
}) {
  const most = Math.max(...amounts)
  const total = amounts.reduce((all, one) => all + one, 0)
  return (
    <figure class="days">
      <figcaption>
        {title} <b>{roundedNumber(total)}</b>
      </figcaption>
      <div
        role="img"
        aria-label={`${title}: ${roundedNumber(total)}, at most ${roundedNumber(most)} a day`}
      >
        {amounts.map((amount, index) => (
          <i
            key={days[index]}
            title={`${days[index]}: ${roundedNumber(amount)}`}
            style={{ '--h': `${most > 0 ? (amount / most) * 100 : 0}%` }}
          />
        ))}
      </div>
    </figure>
  )
}
