/** Changes the store's schema version and rewrites records in it. */
import {
  createDraft,
  FIRST_SCHEMA_WITH_KEY_ROTATION,
  type StateView,
  storedSchemaVersions,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

/**
 * Stores the schema versions of the store (`forms`) in the cluster record. Emits an event if the
 * version in which records are written changes, because older coordinators cannot lead afterwards.
 */
export function decideSetRecordForms(
  state: StateView,
  { archiveSecret, forms, stamp }: CommandOf<'SetRecordForms'>,
): Decision {
  const info = requireFound(state.cluster.get('info'), 'cluster', 'info')
  const draft = createDraft(state, stamp)
  draft.put('cluster', 'info', { ...info, forms })

  // The archive must not show the new CA to the key of a backup from before the rotation.
  const ca = state.authority.get('ca')
  if (archiveSecret && ca?.next && forms.written >= FIRST_SCHEMA_WITH_KEY_ROTATION) {
    draft.put('authority', 'ca', { ...ca, next: { archiveSecret, ...ca.next } })
  }

  if (forms.written !== storedSchemaVersions(info).written) {
    const message = `the store now uses schema version ${forms.written}; older coordinators can no longer lead`
    draft.event('Normal', 'RecordFormChanged', 'cluster/info', message)
  }

  return draft.decision({ name: info.clusterId })
}

/** Rewrites records unchanged, in the current schema version. Skips deleted records. */
export function decideRewriteRecords(
  state: StateView,
  { ids, kind, stamp }: CommandOf<'RewriteRecords'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const id of ids) {
    const record = state.table(kind).get(id)
    if (record !== undefined) draft.put(kind, id, record)
  }

  return draft.decision({ name: kind })
}
