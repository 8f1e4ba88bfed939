/**
 * Looks up the implementation of each type of long-running operation. The resource modules in
 * `kinds` register them at load time, which avoids an import cycle.
 */
import { assert } from '@keelson/shared/errors'
import type { Operation, OperationKind } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import type { AnyOperationType } from './type.ts'

/** The implementation of each kind of operation. */
export type OperationTypes = Readonly<Record<OperationKind, AnyOperationType>>

let registered: OperationTypes | undefined

/** Registers all types, once, while the kinds load. */
export function registerOperationTypes(types: OperationTypes): OperationTypes {
  assert(!registered, 'operation types are registered once')
  registered = types
  return types
}

/** The registered types. */
export function operationTypes(): OperationTypes {
  assert(registered, 'the kinds are loaded before an operation runs')
  return registered
}

/** The stored record that an operation works on; undefined if it is being deleted. */
export function recordOfOperation(state: StateView, operation: Operation): unknown {
  const type = operationTypes()[operation.kind]
  return type.find({ get: (kind, id) => state.table(kind).get(id) }, operation)
}

/** The current stage of an operation; undefined if its record is being deleted. */
export function stageOfOperation(state: StateView, operation: Operation): string | undefined {
  const record = recordOfOperation(state, operation)
  return record ? operationTypes()[operation.kind].stageOf(record) : undefined
}
