/**
 * Keeps a stream open to the leading coordinator, and serves the requests that arrive on it. Their
 * content is never logged, because responses contain secrets.
 */
import {
  type AnswerQuestionsRequest,
  type AnswerQuestionsResponse,
  AppServiceService,
  LayerServiceService,
} from '@keelson/shared/api'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import { type Channel, openSession, publicStatus, type UnaryMethod } from '@keelson/shared/grpc'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'

type Methods = typeof AppServiceService

/** A handler for each method. `tenant` limits the caller; empty means no limit. */
export type AppRequestHandlers = {
  readonly [Name in keyof Methods]: Methods[Name] extends {
    readonly requestDeserialize: (bytes: never) => infer Request
    readonly responseDeserialize: (bytes: never) => infer Response
  }
    ? (request: Request, tenant: string) => Promise<Response>
    : never
}

/** How the coordinators are reached. */
export interface AppRequestStreamOptions {
  readonly channel: Channel
  readonly clock: Clock
  readonly rng: Rng
  /** Ends it. */
  readonly signal: AbortSignal
  onInterruption(error: KeelsonError): void
}

const RETRY = { initialMs: 200, maximumMs: 10_000 }
/** A message holds 4 MiB with what is around the answer. */
const LARGEST_BYTES = 4_000_000

/** Serves requests until the signal aborts. */
export async function serveAppRequests(
  answers: AppRequestHandlers,
  options: AppRequestStreamOptions,
): Promise<void> {
  const { channel, clock, rng, signal } = options
  let failures = 0
  while (!signal.aborted) {
    const begunAt = clock.now()
    try {
      const session = await openSession(channel, LayerServiceService.answerQuestions, { signal })
      for await (const question of session) {
        void handleAppRequest(answers, question).then((answer) =>
          // Once the call has ended, the answer is no longer needed.
          session.send(answer).catch(() => undefined),
        )
      }
    } catch (error) {
      if (signal.aborted) return

      options.onInterruption(KeelsonError.from(error))
    }

    failures = clock.now() - begunAt > RETRY.maximumMs ? 1 : failures + 1
    await sleep(clock, backoffMs(failures, RETRY, rng), signal).catch(() => undefined)
  }
}

/** The response or error for one request. */
export async function handleAppRequest(
  answers: AppRequestHandlers,
  { id, method, request, tenant }: AnswerQuestionsResponse,
): Promise<AnswerQuestionsRequest> {
  try {
    const name = `${method.charAt(0).toLowerCase()}${method.slice(1)}`
    if (!Object.hasOwn(answers, name)) {
      throw new KeelsonError('UNIMPLEMENTED', `the Kubernetes layer does not support ${method}`, {
        details: ['it is older than the coordinator: upgrade it'],
      })
    }

    const { requestDeserialize, responseSerialize } = AppServiceService[
      name as keyof Methods
    ] as UnaryMethod<unknown, unknown>

    const answer = answers[name as keyof AppRequestHandlers] as (
      asked: unknown,
      tenant: string,
    ) => Promise<unknown>

    const response = responseSerialize(await answer(requestDeserialize(request), tenant))
    if (response.length > LARGEST_BYTES) {
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `the response has ${response.length} bytes, at most ${LARGEST_BYTES} are possible`,
      )
    }

    return { id, result: { $case: 'response', value: response } }
  } catch (error) {
    const { code, detail, message } = publicStatus(KeelsonError.from(error))
    // What failed here is no fault of the coordinator's.
    const told = code === CODES.INTERNAL ? CODES.UNKNOWN : code
    const refusal = { code: told, lines: [...detail.lines], message }
    return { id, result: { $case: 'refusal', value: refusal } }
  }
}
