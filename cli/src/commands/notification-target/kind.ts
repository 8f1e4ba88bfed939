/** Defines the table columns and detail view of notification targets. */
import type { NotificationTarget } from '@keelson/shared/api'
import { count, timeAndAge, toneOf, yesNo } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'
import { FORMATS } from './flags.ts'

function formatOf({ spec }: NotificationTarget): string {
  if (spec?.sender) return 'e-mail'
  return Object.entries(FORMATS).find(([, value]) => value === spec?.format)?.[0] ?? ''
}

function stateOf({ status }: NotificationTarget): string {
  if (status?.error) return 'Failed'
  return status?.deliveredAt ? 'Ready' : 'Untested'
}

function contentOf({ spec }: NotificationTarget): string {
  if (spec?.heartbeatSeconds) return `heartbeat every ${spec.heartbeatSeconds} s`
  return spec?.urgentOnly ? 'urgent problems' : 'all problems'
}

/** How notification targets are shown. */
export const notificationTargetKind: Kind<NotificationTarget> = {
  singular: 'notification-target',
  plural: 'notification-targets',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'URL', cell: ({ spec }) => spec?.url ?? '' },
    { title: 'FORMAT', cell: formatOf, wide: true },
    { title: 'RECEIVES', cell: contentOf },
    { title: 'STATE', cell: stateOf, tone: toneOf },
    { title: 'QUEUED', cell: ({ status }) => count(status?.queued) },
    ...metaColumns<NotificationTarget>(nowMs),
    { title: 'ERROR', cell: ({ status }) => status?.error ?? '' },
  ],
  describe(target, to, nowMs) {
    const { meta, spec, status } = target
    to.fields([
      ...identityFields(meta),
      ['URL', spec?.url ?? ''],
      ['Format', formatOf(target)],
      ['From', spec?.sender ?? ''],
      ['To', spec?.recipients.join(', ') ?? ''],
      ['SMTP user', spec?.username ?? ''],
      spec?.sender ? ['TLS', yesNo(!spec.plaintext)] : ['Signed', yesNo(status?.signed)],
      ['Receives', contentOf(target)],
      ['Grouping interval', spec?.heartbeatSeconds ? '' : `${spec?.groupSeconds} s`],
      ['State', stateOf(target), toneOf(stateOf(target))],
      ['Error', status?.error ?? ''],
      ['Last delivery', timeAndAge(status?.deliveredAt, nowMs)],
      ['Retry after', status?.retryAt?.toISOString() ?? ''],
      ['Queued', count(status?.queued)],
      ['Dropped', count(status?.dropped)],
      ...lifeFields(meta, nowMs),
    ])
  },
}
