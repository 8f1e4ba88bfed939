/** Replication health of all volumes. */
import { serverNow } from '@keelson/shared/web'
import { Bar, Section, Table } from '../../components/index.ts'
import { useResyncs, useStatus } from '../../data/index.ts'
import { bytes, count, countWithNoun, duration } from '../../format.ts'
import { routeHref } from '../../route.ts'

/** Volume counts by state, and the resyncs in progress. */
export function ReplicationHealth() {
  const { value } = useStatus()
  const copying = useResyncs().value
  const resyncs = copying?.resyncs ?? []
  const counts = value?.counts ?? {}
  const all = counts.volumes ?? 0
  const failed = counts['volumes.failed'] ?? 0
  const degraded = counts['volumes.degraded'] ?? 0

  // A volume without quorum is unavailable, although its phase is Degraded.
  const reported = value?.findings?.find(({ reason }) => reason === 'VolumeFailed')?.count ?? 0
  const frozen = Math.min(degraded, Math.max(0, reported - failed))
  const parts = [
    ['fully replicated', 'soft', counts['volumes.ready'] ?? 0],
    ['being created', '', counts['volumes.pending'] ?? 0],
    ['degraded', 'warn', degraded - frozen],
    ['unavailable', 'bad', failed + frozen],
  ] as const

  return (
    <Section
      title="Replication"
      aside={<a href={routeHref('volumes')}>{countWithNoun(all, 'volume')}</a>}
    >
      <Bar
        size="tall"
        parts={parts.map(([, colour, number]) => [number / Math.max(1, all), colour])}
        label={parts.map(([word, , number]) => `${number} ${word}`).join(', ')}
      />
      <ul class="legend">
        {parts
          .filter(([, , number]) => number > 0)
          .map(([word, colour, number]) => (
            <li key={word}>
              <i class={colour} />
              <b>{count(number)}</b> {word}
            </li>
          ))}
      </ul>
      {resyncs.length > 0 && (
        <Table
          caption="Resyncs in progress"
          columns={[
            [
              'Resyncing',
              ({ volume }) => <a href={routeHref('volumes', volume)}>{volume}</a>,
              'clip',
            ],
            ['To', ({ toNode }) => toNode],
            ['Left', ({ remainingBytes }) => bytes(remainingBytes), 'num'],
            [
              'Ends in',
              ({ expectedAt }) =>
                expectedAt === undefined ? '–' : duration(expectedAt - serverNow()),
              'num',
            ],
          ]}
          rows={resyncs.slice(0, 6)}
        />
      )}
      {copying && resyncs.length === 0 && <p class="dim">No resyncs in progress.</p>}
    </Section>
  )
}
