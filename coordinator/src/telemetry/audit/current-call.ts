/** Links a transaction to the API call that caused it, without help from the call's handler. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { Command, Decision } from '../../kinds/index.ts'
import type { AuditDraft } from './partitions.ts'

/** A call in progress. */
export interface CurrentCall {
  /** The entry to store with a transaction; undefined if it needs none. */
  entryFor(command: Command, decision: Decision): AuditDraft | undefined
  /** Names a caller that has no token yet, such as a user whose single sign-on is refused. */
  nameCaller(user: string): void
}

/** Set while the handler of a unary call runs. */
export const currentCall: AsyncLocalStorage<CurrentCall> = new AsyncLocalStorage()
