/** Creates, changes and deletes backup targets. */

import { type BackupTarget, sameData } from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { backupsIn, findTarget, refuseReadOnly } from '../backup/lookup.ts'
import { pruneOwner } from '../backup/prune.ts'
import { endJobs } from '../backup-job/jobs.ts'
import { markDeletedSources } from './deleted-sources.ts'
import { advanceScan, beginScan } from './scan.ts'

/** Backups that one transaction forgets. Each may also end a job. */
const BATCH = 25

/** Creates a target that waits for its secrets. */
export function decideCreateTarget(
  state: StateView,
  { labels, name, spec, stamp }: CommandOf<'CreateBackupTarget'>,
): Decision {
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('backup-target', state.table('dataBackupTarget').get(name), spec)) {
    return draft.decision({ name })
  }

  refuseUsedLocation(state, spec.location)

  const message = `it has no recovery key: keelson backup-target update ${name} --save-key FILE`
  draft.put('dataBackupTarget', name, {
    meta: newMeta(name, labels, stamp),
    spec,
    status: { phase: 'Pending', message, scanning: false },
  })
  draft.event('Normal', 'BackupTargetCreated', `backup-target/${name}`, spec.location)
  return draft.decision({ name })
}

/** Two targets would list, and delete, the same backups. */
function refuseUsedLocation(state: StateView, location: string): void {
  for (const { meta, spec } of state.table('dataBackupTarget').values()) {
    if (spec.location === location) {
      refuseOccupied(
        `${location} is already backup target "${meta.name}"`,
        'choose another location',
      )
    }
  }
}

/** Replaces the spec. Running jobs keep the old limits. */
export function decideUpdateTarget(
  state: StateView,
  { expectedResourceVersion, name, spec, stamp }: CommandOf<'UpdateBackupTarget'>,
): Decision {
  const before = findTarget(state, name)
  checkVersion('backup-target', name, before.meta, expectedResourceVersion)

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  if (spec.location !== before.spec.location) {
    if (before.status.scannedAt !== undefined) {
      refusePrecondition(
        `the location of backup target "${name}" cannot change`,
        'if its data has moved, delete the target and create it again with --key-file',
      )
    }

    refuseUsedLocation(state, spec.location)
  }

  const generation = before.meta.generation + 1
  const target = { ...before, meta: { ...before.meta, generation }, spec }
  draft.put('dataBackupTarget', name, target)

  const needsCheck =
    before.status.phase !== 'Ready' ||
    spec.region !== before.spec.region ||
    spec.readOnly !== before.spec.readOnly

  const takeOver = before.spec.readOnly && !spec.readOnly
  if (needsCheck && state.table('dataBackupSecret').has(name)) {
    beginScan(draft, target, { takeOver })
  }

  draft.event('Normal', 'BackupTargetUpdated', `backup-target/${name}`, `generation ${generation}`)
  return draft.decision({ name })
}

/** Starts a scan. A running one starts over, because the target may have changed behind it. */
export function decideScanTarget(
  state: StateView,
  { name, readData, stamp, takeOver }: CommandOf<'ScanBackupTarget'>,
): Decision {
  const target = findTarget(state, name)
  if (!state.table('dataBackupSecret').has(name)) {
    refusePrecondition(`cannot scan backup target "${name}": ${target.status.message}`)
  }

  const draft = createDraft(state, stamp)
  if (takeOver) {
    refuseReadOnly(target)
    draft.event('Normal', 'BackupTargetUpdated', `backup-target/${name}`, 'takeover requested')
  }

  beginScan(draft, target, { readData, takeOver, isRequested: true })
  return draft.decision({ name })
}

/** Starts to forget a target and its backups. Their data is kept. */
export function decideDeleteTarget(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteBackupTarget'>,
): Decision {
  const target = requireFound(state.table('dataBackupTarget').get(name), 'backup-target', name)
  const draft = createDraft(state, stamp)
  if (target.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  requireNoConflict(state, `backup-target/${name}`, 'delete', 'cannot be deleted')
  endJobs(draft, target.meta.uid)

  const meta = { ...target.meta, deletionRequestedAt: stamp.now }
  draft.put('dataBackupTarget', name, { ...target, meta })
  forgetBackups(draft, target)
  draft.event('Normal', 'BackupTargetDeleted', `backup-target/${name}`, 'its data is kept')
  return draft.decision({ name })
}

function forgetBackups(draft: Draft, { meta: { name } }: BackupTarget): void {
  const backups = backupsIn(draft.state, name)
  for (const backup of backups.slice(0, BATCH)) {
    endJobs(draft, pruneOwner(backup))
    draft.remove('dataBackup', backup.meta.name)
  }

  if (backups.length > BATCH) return
  if (draft.get('dataBackupSecret', name)) draft.remove('dataBackupSecret', name)

  draft.remove('dataBackupTarget', name)
}

/** Takes the next step of a target's scan or deletion. */
export function decideAdvanceTarget(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceBackupTarget'>,
): Decision {
  const target = state.table('dataBackupTarget').get(name)
  const draft = createDraft(state, stamp)
  if (target?.meta.deletionRequestedAt !== undefined) forgetBackups(draft, target)
  else if (target && !markDeletedSources(draft, name)) advanceScan(draft, target)
  return draft.decision({ name })
}
