/** The fields of a schedule's form, and their spec and CLI flags. */
import type { ScheduleAction, ScheduleSources, ScheduleSpec } from '@keelson/shared/model'
import { useIdentity } from '../../data/index.ts'
import { humanizeName } from '../../format.ts'
import { type Field, flagValue, listOf, type UseOptions, type Values } from '../../forms/index.ts'
import { useTargetOptions } from './target-actions.tsx'

/** The retention rules. */
export const KEEP_RULES = ['keepLast', 'keepDaily', 'keepWeekly', 'keepMonthly'] as const

/** The kinds of sources, with their labels. */
export const SOURCES: Readonly<Record<ScheduleSources, string>> = {
  All: 'VMs and volumes',
  Vms: 'VMs',
  Volumes: 'Volumes',
}

const useActionOptions: UseOptions = () => {
  const actions: ScheduleAction[] = ['Backup', 'Snapshot', 'RestoreTest']
  if (!useIdentity().value?.tenant) actions.push('ClusterBackup')
  return actions.map((value) => ({ value, label: humanizeName(value) }))
}

const hasSources = ({ action }: Values): boolean => action !== 'ClusterBackup'

function sourceFields(spec?: ScheduleSpec): Field[] {
  return [
    {
      name: 'sources',
      heading: 'Sources',
      label: 'Kinds',
      kind: 'choice',
      initial: spec?.sources ?? 'All',
      options: Object.entries(SOURCES).map(([value, label]) => ({ value, label })),
      when: hasSources,
    },
    {
      name: 'selector',
      label: 'Label selector',
      kind: 'text',
      initial: spec?.selector ?? '',
      placeholder: 'All',
      errorPattern: /^spec\.selector/,
      when: hasSources,
    },
    {
      name: 'sourceTenants',
      label: 'Only these tenants',
      kind: 'text',
      initial: spec?.sourceTenants.join(', ') ?? '',
      placeholder: 'All',
      errorPattern: /^spec\.source_tenants/,
      when: hasSources,
    },
  ]
}

function retentionFields(spec: Partial<ScheduleSpec> = { keepDaily: 7 }): Field[] {
  return KEEP_RULES.map((rule, index) => ({
    name: rule,
    label: humanizeName(rule),
    kind: 'number',
    initial: String(spec[rule] || ''),
    placeholder: '0',
    errorPattern: new RegExp(`^spec\\.${rule.replace('keep', 'keep_')}`, 'i'),
    when: ({ action }) => action !== 'RestoreTest',
    ...(index === 0 && { heading: 'Retention' }),
  }))
}

/** The fields for a new schedule, or for editing `spec`. */
export function scheduleFields(spec?: ScheduleSpec): Field[] {
  const actions = spec
    ? { options: [{ value: spec.action, label: humanizeName(spec.action) }] }
    : { useOptions: useActionOptions }

  const target = {
    label: 'Target',
    kind: 'choice',
    initial: spec?.target ?? '',
    useOptions: useTargetOptions,
    errorPattern: /backup target/,
  } as const

  return [
    {
      ...actions,
      name: 'action',
      label: 'Action',
      kind: 'choice',
      initial: spec?.action ?? 'Backup',
    },
    {
      ...target,
      name: 'target',
      required: true,
      when: ({ action = '' }) => action.endsWith('Backup'),
    },
    {
      ...target,
      name: 'testedTarget',
      placeholder: 'Any',
      when: ({ action }) => action === 'RestoreTest',
    },
    {
      name: 'cron',
      label: 'Cron expression',
      kind: 'text',
      initial: spec?.cron ?? '0 2 * * *',
      required: true,
      hint: 'Minute, hour, day, month, weekday; or @hourly',
      errorPattern: /^spec\.cron/,
    },
    {
      name: 'timeZone',
      label: 'Time zone',
      kind: 'choice',
      initial: spec?.timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone,
      options: [...new Set(['UTC', ...Intl.supportedValuesOf('timeZone')])],
    },
    {
      name: 'suspended',
      label: 'Suspended',
      kind: 'flag',
      initial: flagValue(spec?.suspended),
      when: () => spec !== undefined,
    },
    ...sourceFields(spec),
    ...retentionFields(spec),
    {
      name: 'keepDeletedDays',
      label: 'Days to keep deleted sources',
      kind: 'number',
      initial: String(spec?.keepDeletedDays ?? ''),
      placeholder: 'Forever',
      errorPattern: /^spec\.keep_deleted_days/,
      when: ({ action }) => action === 'Backup',
    },
  ]
}

/** The spec that the form describes. */
export function scheduleSpec(values: Values): ScheduleSpec {
  return {
    action: values.action as ScheduleAction,
    cron: values.cron ?? '',
    timeZone: values.timeZone ?? '',
    sources: (values.sources || 'All') as ScheduleSources,
    selector: values.selector ?? '',
    sourceTenants: listOf(values.sourceTenants),
    target: values.target || values.testedTarget || '',
    keepLast: Number(values.keepLast),
    keepDaily: Number(values.keepDaily),
    keepWeekly: Number(values.keepWeekly),
    keepMonthly: Number(values.keepMonthly),
    keepDeletedDays: Number(values.keepDeletedDays ?? 0),
    suspended: Boolean(values.suspended),
  }
}
