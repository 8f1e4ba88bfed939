/** Waits until a long-running operation, such as a replica move, has succeeded. */
import {
  GetOperationResponse,
  type Operation,
  OperationKind,
  OperationServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Wait, waitFor } from '../../client/index.ts'
import { requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, type Session } from '../../verb/index.ts'
import { isRunning, operationKind, operationPhase } from './kind.ts'

/** Operations copy data and end on their own; users can set a shorter timeout. */
const PATIENCE_MS = 24 * 3_600_000

/** One of these fails when something could not leave. */
const DRAINS: ReadonlySet<OperationKind> = new Set([
  OperationKind.OPERATION_KIND_NODE_DRAIN,
  OperationKind.OPERATION_KIND_POOL_DRAIN,
])

/**
 * Waits until the operation of that name has succeeded; returns its last state. Raises ABORTED with
 * its message when it failed or was cancelled, and besides what `waitFor` raises.
 */
export async function waitForOperation(session: Session, name: string): Promise<Operation> {
  const client = await session.client()
  const { getOperation, watchOperations } = OperationServiceService
  const { operation } = await client.call(getOperation, { name })
  const wait: Wait<Operation> = {
    subject: `operation/${name}`,
    initial: requireResponseField(operation, `operation "${name}"`),
    async *watch(resourceVersion, signal) {
      for await (const step of client.stream(watchOperations, { resourceVersion, name }, signal)) {
        yield { ...step, item: step.operation }
      }
    },
    standing: (item) => ({
      summary: `${operationPhase(item)} ${item.progressPercent}%: ${item.message}${adviceOf(item)}`,
      problems: [],
    }),
    verdict,
  }

  const { givenTimeoutMs: timeoutMs = PATIENCE_MS, progress, terminal } = session
  return waitFor(wait, { timeoutMs, progress, clock: terminal.clock, signal: terminal.signal })
}

/** `operation wait`. */
export const waitVerb = defineVerb({
  name: 'wait',
  summary: 'wait until an operation has ended, and fail unless it succeeded',
  args: { name: argument('name of the operation', 'operation') },
  examples: ['operation wait op-0f9d5c1e-2a6b --timeout 1h'],
  async run({ args: { name }, session }) {
    const operation = await waitForOperation(session, name)
    await session.print(
      rowView(operationKind, operation, GetOperationResponse.toJSON({ operation })),
    )
  },
})

function adviceOf({ waiting }: Operation): string {
  return waiting?.remedy ? `; waiting for ${waiting.reason}; ${waiting.remedy}` : ''
}

function verdict(operation: Operation): 'done' | 'waiting' | KeelsonError {
  if (isRunning(operation)) return 'waiting'

  const phase = operationPhase(operation)
  if (phase === 'Succeeded') return 'done'

  const left = phase === 'Failed' && DRAINS.has(operation.kind)
  return new KeelsonError('ABORTED', `operation "${operation.meta?.name}" has ended: ${phase}`, {
    details: [operation.message],
    ...(left && { reason: 'breaks-redundancy' }),
  })
}
