/** `keelson schedule`: manage recurring snapshots, backups and restore tests. */
import { ScheduleSpec } from '@keelson/shared/api'
import { defineNoun, specVerbs } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { previewOf, scheduleKind } from './kind.ts'
import { run } from './run.ts'
import { changedSpec, specFlags } from './spec.ts'

const createAndUpdate = specVerbs({
  resource: 'Schedule',
  kind: scheduleKind,
  flags: specFlags,
  empty: ScheduleSpec.fromPartial({}),
  changed: changedSpec,
  preview: previewOf,
  create: {
    summary: 'schedule snapshots, backups or restore tests',
    description:
      "A tenant's schedule selects from its own VMs and volumes, and any other schedule from the " +
      'whole cluster. --cron is required. Backups need --target, and every action except ' +
      'restore-test needs at least one retention rule.',
    examples: [
      'schedule create nightly --cron "0 2 * * *" --time-zone Europe/Berlin --target offsite --keep-daily 7 --keep-monthly 6',
      'schedule create hourly --action snapshot --cron @hourly --select tier=db --keep-last 6',
      'schedule create proof --action restore-test --cron @weekly',
      'schedule create state --action cluster-backup --cron @hourly --target offsite --keep-last 24',
    ],
  },
  update: {
    summary: 'change, suspend or resume a schedule',
    description:
      'Omitted settings are unchanged. New retention rules apply at the next run; --dry-run ' +
      'shows how many snapshots or backups they expire.',
    examples: [
      'schedule update nightly --keep-daily 3 --dry-run',
      'schedule update nightly --suspend',
    ],
  },
})

export const schedule = defineNoun(
  'schedule snapshots, backups and restore tests',
  {
    resource: 'Schedule',
    kind: scheduleKind,
    example: 'nightly',
    isTenantOwned: true,
    list: { filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) } },
    remove: { summary: 'delete a schedule and keep its snapshots and backups' },
    manifest: { spec: 'completed' },
  },
  [...createAndUpdate, run],
)
