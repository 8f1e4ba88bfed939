/** Authorizes a mutating API call and lets it submit commands as the caller. */
import type { CallContext } from '@keelson/shared/grpc'
import type { Admission, Command, CommandFields } from '../kinds/index.ts'
import type { RequestConditions } from '../state/index.ts'
import type { Committed } from '../store/commit/index.ts'
import { requireWriteAccess } from './authorization.ts'
import type { CurrentTerm, Term } from './term.ts'

/** A call whose commands carry conditions; see `changes/`. */
export interface ConditionalContext extends CallContext {
  readonly conditions?: RequestConditions
  /** Hears the outcome of each of the call's commands. */
  readonly onOutcome?: (outcome: Committed['outcome']) => void
}

/** The context of a mutating call. */
export interface MutationContext {
  /** Who asks, for events. */
  readonly actor: string
  /** The term's admission stamps commands with the caller's role and conditions. */
  readonly term: Term
  /** Decides and commits; resolves when it is durable. */
  submit<T extends Command['type']>(type: T, fields: CommandFields<T>): Promise<Committed>
}

/**
 * Returns the context for the current term. Raises PERMISSION_DENIED if the caller's role may not
 * call the method.
 */
export function authorizeMutation(
  current: CurrentTerm,
  context: ConditionalContext,
): MutationContext {
  const actor = requireWriteAccess(context)
  const present = current()
  const pipeline = reportingOutcomes(present.pipeline, context)
  const admission = stampingCaller(present.admission, context)
  return {
    actor,
    term: { ...present, admission, pipeline },
    submit: (type, fields) => pipeline.submit(admission.plain(type, actor, fields)),
  }
}

function reportingOutcomes(
  pipeline: Term['pipeline'],
  { onOutcome }: ConditionalContext,
): Term['pipeline'] {
  if (!onOutcome) return pipeline

  return {
    ...pipeline,
    async submit(command) {
      const committed = await pipeline.submit(command)
      onOutcome(committed.outcome)
      return committed
    },
  }
}

/** What is made for Kubernetes is changed from there only, so decisions have to know. */
function stampingCaller(
  admission: Admission,
  { conditions, identity }: ConditionalContext,
): Admission {
  if (identity.kind !== 'user') return admission

  const { role } = identity
  return {
    ...admission,
    stamp: (actor) => ({ ...admission.stamp(actor), role, conditions }),
    plain(type, actor, fields) {
      const command = admission.plain(type, actor, fields)
      return { ...command, stamp: { ...command.stamp, role, conditions } }
    },
  }
}
