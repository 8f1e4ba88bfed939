/** Sends an action's requests, and derives its effects and its CLI commands from them. */
import type { Deletions, Effects } from '@keelson/shared/model'
import { callApi, type Method, type WithPreconditions } from '@keelson/shared/web'
import { commandFor, type Request } from '../commands/index.ts'
import { countWithNoun } from '../format.ts'

/** The only way in which an action changes the cluster. */
export interface Requests {
  readonly dryRun: boolean
  /** Sends a change, as a dry run while the form is being filled in. Throws `ApiCallError`. */
  readonly send: <Question extends { readonly dryRun?: boolean }, Answer>(
    method: Method<Question, Answer>,
    request: NoInfer<WithPreconditions<Question>>,
  ) => Promise<Answer>
  /** For a change without a dry run, or one that builds on another. A dry run only lists it. */
  readonly sendUnchecked: <Question extends object, Answer>(
    method: Method<Question, Answer>,
    request: NoInfer<WithPreconditions<Question>>,
  ) => Promise<Answer | undefined>
}

/** The requests of one run of an action, and what they have left. */
export interface RequestLog extends Requests {
  readonly commands: readonly string[]
  readonly effects: readonly string[]
}

/** "DeleteVolume". */
export function methodName({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

export function createRequestLog(dryRun: boolean): RequestLog {
  const commands: string[] = []
  const effects: string[] = []

  async function call<Answer>(method: Method<object, Answer>, request: object): Promise<Answer> {
    const response = await callApi(method, request)
    effects.push(...effectsOf(response as Consequences))
    return response
  }

  function list(method: { readonly path: string }, request: object): void {
    commands.push(commandFor(methodName(method), request as Request))
  }

  return {
    dryRun,
    commands,
    effects,
    async send(method, request) {
      const response = await call(method, { ...request, dryRun })
      list(method, request)
      return response
    },
    async sendUnchecked(method, request) {
      list(method, request)
      return dryRun ? undefined : call(method, request)
    },
  }
}

interface Consequences {
  readonly deletions?: Deletions
  readonly effects?: Effects
}

function effectsOf({ deletions, effects }: Consequences): readonly string[] {
  const snapshots = deletions?.snapshots ?? []
  const deleted = `Deletes ${countWithNoun(snapshots.length, 'snapshot')}: ${snapshots.join(', ')}`
  return [
    ...(snapshots.length > 0 ? [deleted] : []),
    ...(effects?.items ?? []).map(({ message }) => message),
  ]
}
