/**
 * Tracks the streams that Kubernetes layers open, and sends requests over them, because the
 * coordinator cannot dial a layer. Requests and responses are encoded API messages.
 */
import { CODES, type Code, KeelsonError } from '@keelson/shared/errors'
import { topLevelTenant } from '@keelson/shared/model'
import type { Clock, Timer } from '@keelson/shared/runtime'

/** A request to the layer. */
export interface ForwardedLayerRequest {
  /** A method of AppService, such as "GetApp". */
  readonly method: string
  readonly request: Uint8Array
  /** The tenant that the caller is limited to; empty for none. */
  readonly tenant: string
}

/** A response or an error. */
export interface ForwardedLayerResponse {
  readonly id: number
  readonly response?: Uint8Array
  readonly refusal?: {
    readonly code: number
    readonly message: string
    readonly lines: readonly string[]
  }
}

/** The transport of one layer's call. */
export interface LayerStream {
  /** Sends at once or says no. */
  offer(question: ForwardedLayerRequest & { readonly id: number }): boolean
  close(error: KeelsonError): void
}

/** A connected layer. */
export interface LayerSession {
  answered(answer: ForwardedLayerResponse): void
  /** The transport is gone. */
  ended(): void
}

/** All connected layers. */
export interface LayerConnections {
  accept(call: LayerStream): LayerSession
  /**
   * Asks the layer that came last. Raises what it refuses, FAILED_PRECONDITION while there is none,
   * and UNAVAILABLE when it is not known whether something was done.
   */
  ask(question: ForwardedLayerRequest): Promise<Uint8Array>
  /** Since when no layer is connected. A standby does not know. */
  absentSince?(): number | undefined
  /** Ends every call; layers dial again. */
  stop(error: KeelsonError): void
}

/** A person waits for the answer, and callers of the API give up after 30 s. */
const PATIENCE_MS = 20_000
/** Pending requests of each top-level tenant, and of the administrators. */
const MOST_WAITING = 256

interface Waiting {
  readonly owner: string
  readonly from: LayerStream
  readonly timer: Timer
  readonly resolve: (response: Uint8Array) => void
  readonly reject: (error: KeelsonError) => void
}

/** Starts with no connections. */
export function createLayerConnections(clock: Clock): LayerConnections {
  const calls: LayerStream[] = []
  const waiting = new Map<number, Waiting>()
  let asked = 0
  let leftAt = clock.now()

  function end(id: number): Waiting | undefined {
    const one = waiting.get(id)
    one?.timer.cancel()
    waiting.delete(id)
    return one
  }

  function leave(call: LayerStream): void {
    const place = calls.indexOf(call)
    if (place >= 0) calls.splice(place, 1)

    leftAt = clock.now()

    for (const [id, { from }] of waiting) {
      if (from === call) {
        end(id)?.reject(unknown('the Kubernetes layer disconnected before responding'))
      }
    }
  }

  return {
    accept(call) {
      calls.push(call)
      return {
        answered({ id, refusal, response }) {
          if (waiting.get(id)?.from !== call) return

          const { reject, resolve } = end(id)!
          if (response) resolve(response)
          else reject(refusalOf(refusal ?? NOTHING_SAID))
        },
        ended: () => leave(call),
      }
    },
    async ask(question) {
      const call = calls.at(-1)
      if (!call) throw notConnectedError()

      const owner = topLevelTenant(question.tenant)
      const pending = [...waiting.values()].filter((one) => one.owner === owner).length
      if (pending >= MOST_WAITING) {
        throw new KeelsonError(
          'RESOURCE_EXHAUSTED',
          `the Kubernetes layer already has ${pending} pending requests; try again later`,
        )
      }

      const id = ++asked
      const { promise, reject, resolve } = Promise.withResolvers<Uint8Array>()
      const timer = clock.after(PATIENCE_MS, () =>
        end(id)?.reject(
          unknown(`the Kubernetes layer has not answered within ${PATIENCE_MS / 1_000} s`),
        ),
      )

      waiting.set(id, { from: call, owner, reject, resolve, timer })

      try {
        if (!call.offer({ ...question, id })) {
          throw new KeelsonError(
            'RESOURCE_EXHAUSTED',
            'the Kubernetes layer has stopped reading requests',
          )
        }
      } catch (error) {
        // The caller never gets the promise, so a later rejection would be unhandled.
        end(id)
        throw error
      }

      return promise
    },
    absentSince: () => (calls.length === 0 ? leftAt : undefined),
    stop(error) {
      for (const call of [...calls]) {
        call.close(error)
        leave(call)
      }
    },
  }
}

function notConnectedError(): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', 'no Kubernetes layer is connected', {
    details: [
      'apps and bundles live in Kubernetes; to install it on these servers: keelson platform install',
      'for a Kubernetes of your own, docs/tutorial/first-kubernetes-volume.md says how to connect one',
      'if one is running, it has neither --in-cluster nor --kubeconfig',
    ],
  })
}

/** No client may take this for a word to ask the next coordinator. */
function unknown(message: string): KeelsonError {
  return new KeelsonError('UNAVAILABLE', message, { reason: 'outcome-unknown' })
}

const NAMES = new Map<number, Code>(
  Object.entries(CODES).map(([name, number]) => [number, name as Code]),
)

type Refusal = NonNullable<ForwardedLayerResponse['refusal']>

const NOTHING_SAID: Refusal = {
  code: CODES.UNKNOWN,
  lines: [],
  message: 'the Kubernetes layer sent an empty response',
}

function refusalOf({ code, lines, message }: Refusal): KeelsonError {
  const name = NAMES.get(code) ?? 'UNKNOWN'
  const reason = name === 'UNAVAILABLE' && ({ reason: 'outcome-unknown' } as const)
  return new KeelsonError(name, message, { details: lines, ...reason })
}
