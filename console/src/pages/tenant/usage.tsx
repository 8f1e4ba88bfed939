/** A tenant's daily resource usage, for billing. */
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

const MEASURES: readonly (readonly [title: string, of: (day: TenantUsage) => number])[] = [
  ['CPU hours', ({ cpuHours }) => cpuHours],
  ['GiB hours of memory', ({ memoryGibHours }) => memoryGibHours],
  ['GiB hours of volumes', ({ storageGibHours }) => sum(storageGibHours)],
  ['GiB hours of backups', ({ backupGibHours = 0 }) => backupGibHours],
  ['Hours of external addresses', ({ externalAddressHours = 0 }) => externalAddressHours],
  ['GiB sent to external networks', ({ externalSentBytes = 0 }) => externalSentBytes / 2 ** 30],
]

export function Usage({ of: tenant }: { readonly of: string }) {
  const now = serverNow()
  const days = Array.from({ length: SHOWN_DAYS }, (_, index) =>
    new Date(now - (SHOWN_DAYS - 1 - index) * DAY_MS).toISOString().slice(0, 10),
  )

  const question = { tenant, fromDay: days[0]!, pageSize: 1000 }
  const usage = useQuery(listTenantUsage, question, { everyMs: LOOK_MS }).value
  if (!usage || usage.usage.length === 0) return null
  return (
    <Section
      title="Daily usage"
      note={`the last ${SHOWN_DAYS}`}
      aside={<CopyCommand command={`keelson usage show ${tenant}`} look="icon" />}
    >
      {usage.nextPageToken !== '' && (
        <p class="dim">
          Too many tenants to total here. Run keelson usage show for the full report.
        </p>
      )}
      {usage.nextPageToken === '' &&
        MEASURES.map(([title, of]) => {
          const amounts = days.map((day) =>
            usage.usage.filter((one) => one.day === day).reduce((all, one) => all + of(one), 0),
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
