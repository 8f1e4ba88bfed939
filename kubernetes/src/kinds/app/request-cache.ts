/** Briefly caches the API server responses that thousands of apps share. */
import type { ControllerContext } from '../context.ts'

/** For so long an answer counts as new. */
const FRESH_MS = 5_000

interface Round {
  readonly began: number
  readonly answers: Map<string, Promise<unknown>>
}

const rounds = new WeakMap<ControllerContext['api'], Round>()

/** The result of `ask`, or a recent result of the same request. */
export function cachedRequest<T>(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  question: string,
  ask: () => Promise<T>,
): Promise<T> {
  let round = rounds.get(api)
  if (!round || Math.abs(now() - round.began) > FRESH_MS) {
    round = { began: now(), answers: new Map() }
    rounds.set(api, round)
  }

  const { answers } = round
  const known = answers.get(question) as Promise<T> | undefined
  if (known) return known

  const answer = ask()
  answers.set(question, answer)

  // The next caller retries.
  answer.catch(() => answers.delete(question))
  return answer
}

/** The kinds of a "group/version"; empty if none are installed. */
export function discoverKinds(world: Pick<ControllerContext, 'api' | 'now'>, apiVersion: string) {
  return cachedRequest(world, `kinds ${apiVersion}`, () => world.api.kindsIn(apiVersion))
}
