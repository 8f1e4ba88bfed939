/** Waits until the nodes have carried out a CSI request. */
import type { ObjectMeta } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import type { Mirror, Resource } from '../mirror/index.ts'

/** What is waited for. */
export interface WaitTarget<T> {
  /** "volume" or "snapshot". */
  readonly kind: string
  readonly name: string
  /** Nothing older counts. */
  readonly revision?: bigint | undefined
  isSettled(item: T | undefined): boolean
  /** The problems that nodes report in the meantime, such as "n1: no space left". */
  problemsOf(item: T): readonly string[]
}

/** A caller who waits hears what is missing only when the answer comes before it hangs up. */
const EARLIER_MS = 500
/** For callers without a deadline. */
const LONGEST_MS = 3_600_000

/** Waits as long as the caller does. Raises DEADLINE_EXCEEDED that says what is missing. */
export async function waitForResource<T extends Resource>(
  mirror: Mirror<T>,
  { isSettled, kind, name, revision = 0n, problemsOf }: WaitTarget<T>,
  { deadlineMs, signal }: CallContext,
): Promise<T | undefined> {
  const leftMs = Math.max(0, Math.min(deadlineMs - Date.now() - EARLIER_MS, LONGEST_MS))
  const patience = AbortSignal.any([signal, AbortSignal.timeout(leftMs)])
  try {
    return await mirror.until(name, revision, isSettled, patience)
  } catch {
    const item = mirror.all().get(name)
    const details = item ? problemsOf(item) : []
    throw new KeelsonError('DEADLINE_EXCEEDED', `${kind} "${name}" is not ready yet`, { details })
  }
}

/** Waits until what is being deleted is gone; what gets its name afterwards is something else. */
export async function waitForDeletion<T extends Resource>(
  mirror: Mirror<T>,
  deleted: Pick<WaitTarget<T>, 'kind' | 'name' | 'problemsOf'>,
  { resourceVersion: revision, uid }: ObjectMeta,
  context: CallContext,
): Promise<void> {
  const isSettled = (item: T | undefined) => item?.meta?.uid !== uid
  await waitForResource(mirror, { ...deleted, revision, isSettled }, context)
}
