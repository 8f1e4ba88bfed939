/** The browser's API client, which uses `fetch` and the session cookie. */
import { type Method, readMessage } from './shape.ts'

/** A failed call, with the server's message. */
export class ApiCallError extends Error {
  /** Number of gRPC's code. */
  readonly code: number
  /** One word for programs; empty if there is none. */
  readonly reason: string
  /** Further lines for people. */
  readonly lines: readonly string[]

  constructor(code: number, message: string, reason = '', lines: readonly string[] = []) {
    super(message)
    this.code = code
    this.reason = reason
    this.lines = lines
  }
}

/** The gRPC codes that pages distinguish. */
export const CODE = {
  invalid: 3,
  notFound: 5,
  denied: 7,
  aborted: 10,
  unavailable: 14,
  signedOut: 16,
} as const

interface StatusJson {
  readonly code?: number
  readonly message?: string
  readonly details?: readonly { readonly reason?: string; readonly lines?: readonly string[] }[]
}

function refusalOf({ code, details, message }: StatusJson): ApiCallError {
  const [detail] = details ?? []
  return new ApiCallError(
    code ?? 2,
    message ?? 'no reason was given',
    detail?.reason,
    detail?.lines,
  )
}

/** How much the server's clock is ahead of the browser's, to a second. */
let aheadMs = 0

/** The current time on the server's clock, for comparison with the server's timestamps. */
export function serverNow(): number {
  return Date.now() + aheadMs
}

async function send(path: string, question: object, signal?: AbortSignal): Promise<Response> {
  let response: Response
  try {
    response = await fetch(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(question),
      ...(signal && { signal }),
    })
  } catch (error) {
    if (signal?.aborted) throw error
    throw new ApiCallError(CODE.unavailable, 'the coordinator does not answer')
  }

  const told = Date.parse(response.headers.get('date') ?? '')
  const isOff = Math.abs(told - serverNow()) > 2_000
  // An offset of about a second is not noticeable, and times must not jump.
  if (isOff) aheadMs = told - Date.now()
  if (response.ok) return response

  const said: unknown = await response.json().catch(() => ({ message: response.statusText }))
  throw refusalOf(said as StatusJson)
}

/** A response with the server's processing time. */
export interface TimedResponse<Answer> {
  readonly answer: Answer
  readonly costMs: number
}

/** Calls a method, and also returns its processing time. Throws `ApiCallError`. */
export async function callApiTimed<Question extends object, Answer>(
  method: Method<Question, Answer>,
  question: Question,
  signal?: AbortSignal,
): Promise<TimedResponse<Answer>> {
  const response = await send(method.path, question, signal)
  const costMs = Number(/cpu;dur=([\d.]+)/.exec(response.headers.get('server-timing') ?? '')?.[1])
  return {
    answer: readMessage(method.answer(), await response.json()) as Answer,
    costMs: costMs || 0,
  }
}

/** A page can be minutes old, so a request has to name each precondition that its method has. */
export type WithPreconditions<Question> = Question &
  Required<
    Pick<Question, keyof Question & ('expectedUid' | 'expectedSourceUid' | 'expectedGeneration')>
  >

/** Calls a method. Throws `ApiCallError`. */
export async function callApi<Question extends object, Answer>(
  method: Method<Question, Answer>,
  question: NoInfer<WithPreconditions<Question>>,
  signal?: AbortSignal,
): Promise<Answer> {
  return (await callApiTimed<Question, Answer>(method, question, signal)).answer
}

/** Calls a method and returns its proto3 JSON, parts of which can be sent back as they are. */
export async function callApiJson<Json>(
  method: { readonly path: string },
  question: object,
): Promise<Json> {
  return (await (await send(method.path, question)).json()) as Json
}

/** The answers of a stream as they come; `onSign` hears of each sign of life, answers included. */
export async function* follow<Question extends object, Answer>(
  method: Method<Question, Answer>,
  question: Question,
  signal: AbortSignal,
  onSign: () => void,
): AsyncGenerator<Answer, void, undefined> {
  const { body } = await send(method.path, question, signal)
  if (!body) return

  let rest = ''
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    onSign()
    const lines = `${rest}${text}`.split('\n')
    rest = lines.pop() ?? ''

    for (const line of lines) {
      if (line === '') continue

      const { error, result } = JSON.parse(line)
      if (error) throw refusalOf(error)

      yield readMessage(method.answer(), result) as Answer
    }
  }
}
