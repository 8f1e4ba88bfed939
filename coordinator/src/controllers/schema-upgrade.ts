/**
 * Controller that upgrades stored records to the newest schema version that all coordinators
 * support.
 */
import type { CoordinatorMember } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { Admission } from '../kinds/index.ts'
import { type StoredSchemaVersions, storedSchemaVersions } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface SchemaUpgradeDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
  /** All that may lead; none for a coordinator that is the only one. */
  readonly coordinators: () => Promise<readonly Pick<CoordinatorMember, 'recordForm'>[]>
  /** How long all coordinators must have supported a new schema version before it is written. */
  readonly formSettleMs: number
  /** The archive's secret for the CA rotation that is in progress, if one is. */
  readonly nextArchiveSecret?: () => string | undefined
}

const ACTOR = 'controller/record-forms'
/** Records rewritten in one transaction; the next waits until it is durable. */
const RECORDS_PER_COMMAND = 50

/** Waits for a coordinator that is only restarting, because it could not lead after the upgrade. */
export function createSchemaUpgradeController(
  deps: SchemaUpgradeDeps,
): (signal: AbortSignal) => Promise<void> {
  const { admission, clock, coordinators, formSettleMs, pipeline } = deps
  const { forms, state } = pipeline
  let known = { form: 0, since: 0 }

  const set = async (next: StoredSchemaVersions) => {
    const fields = { forms: next, archiveSecret: deps.nextArchiveSecret?.() }
    await pipeline.submit(admission.plain('SetRecordForms', ACTOR, fields))
  }

  return async (signal) => {
    const { oldest, written } = storedSchemaVersions(state.cluster.get('info'))
    if (oldest < written) {
      for (const kind of forms.changedKinds(oldest, written)) {
        // No record may be skipped, because the schema migration is declared complete afterward.
        await submitInBatches({ pipeline }, state.table(kind).sortedIds(), {
          size: RECORDS_PER_COMMAND,
          signal,
          subjectOf: (id) => `${kind}/${id}`,
          commandOf: (ids) => admission.plain('RewriteRecords', ACTOR, { kind, ids }),
        })
      }

      if (!signal.aborted) await set({ oldest: written, written })
    } else if (written < forms.newest) {
      const form = Math.min(forms.newest, ...(await coordinators()).map((one) => one.recordForm))
      if (form !== known.form) known = { form, since: clock.now() }

      if (form > written && clock.now() - known.since >= formSettleMs) {
        await set({ oldest, written: form })
      }
    }
  }
}
