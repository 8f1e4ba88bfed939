/** `keelson backup status`: show the newest backup and last restore of each source. */
import {
  type BackupCoverage,
  ListBackupCoverageResponse,
  ScheduleServiceService,
} from '@keelson/shared/api'
import { listPages } from '@keelson/shared/client'
import { age, type Column, count, renderTable, yesNo } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { defineVerb, listingFlags, text, toggle } from '../../verb/index.ts'

function stateOf({ backupCount, overdue, scheduled, unavailableCount }: BackupCoverage): string {
  if (backupCount === 0) return unavailableCount ? 'Unavailable' : 'Missing'
  if (!overdue) return 'OK'
  return scheduled ? 'Overdue' : 'Stale'
}

function columns(nowMs: number): readonly Column<BackupCoverage>[] {
  return [
    { title: 'SOURCE', cell: ({ subject }) => subject },
    { title: 'TENANT', cell: ({ tenant }) => tenant },
    { title: 'STATE', cell: stateOf, tone: (state) => (state === 'OK' ? 'good' : 'warning') },
    { title: 'SAVES', cell: ({ specOnly }) => (specOnly ? 'spec' : 'data') },
    { title: 'SCHEDULED', cell: ({ scheduled }) => yesNo(scheduled) },
    { title: 'BACKUPS', cell: ({ backupCount }) => count(backupCount), right: true },
    { title: 'NEWEST', cell: ({ lastBackupAt }) => age(lastBackupAt, nowMs) },
    { title: 'FULL-READ', cell: ({ lastFullReadAt }) => age(lastFullReadAt, nowMs) },
    { title: 'RESTORED', cell: ({ lastRestoreAt }) => age(lastRestoreAt, nowMs) },
  ]
}

/** `backup status`. */
export const status = defineVerb({
  name: 'status',
  summary: 'show the newest backup, last full read and last restore of each VM, app and volume',
  description:
    'Only backups that can be restored count: not damaged ones, or those in a failed target. ' +
    'A backup is overdue once its schedule has been due twice since the newest good one. ' +
    'Without a schedule, it is stale after 8 days. Sources ' +
    'with the label keelson.io/no-backup=true are left out.',
  flags: {
    atRisk: toggle('show only sources whose backup is missing, unavailable, overdue or stale'),
    tenant: text('name', 'filter by tenant', { complete: 'tenant' }),
    selector: listingFlags.selector,
  },
  examples: ['backup status', 'backup status --at-risk --tenant shop'],
  async run({ flags: { atRisk, selector = '', tenant = '' }, session }) {
    const client = await session.client()
    const filter = { atRisk, labelSelector: selector, tenant }
    const { first, items: sources } = await listPages(
      (pageSize, pageToken) =>
        client.call(ScheduleServiceService.listBackupCoverage, { ...filter, pageSize, pageToken }),
      (page) => page.sources,
    )

    await session.print({
      json: listJson(
        'sources',
        ListBackupCoverageResponse.toJSON({ ...first, sources, nextPageToken: '' }),
      ),
      names: sources.map(({ subject }) => subject),
      human: (style) => renderTable(columns(style.nowMs), sources, style),
    })

    const isTable = session.format === 'table' || session.format === 'wide'
    if (isTable && sources.length === 0) {
      session.progress.note(atRisk ? 'no VMs or volumes at risk' : 'no VMs or volumes')
    }
  },
})
