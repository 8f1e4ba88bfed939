/** Declares the positional arguments of commands. */

/**
 * What the shell offers in a place: "file", these words, or the names of a kind. That is a noun
 * with a resource, or what `completion/names.ts` knows besides. Words that take long to find are
 * asked for with what has been typed.
 */
export type Completion =
  string | readonly string[] | ((typed: string) => Promise<readonly string[]>)

/** A word, or several, after a verb. `T` is what the verb gets. */
export interface Argument<T> {
  readonly summary: string
  readonly required: boolean
  /** Takes all words that are left. */
  readonly rest: boolean
  readonly complete?: Completion
  /** Only for the compiler: what the verb gets. */
  readonly value?: T
}

/** A word that must be there. */
export function argument(summary: string, complete?: Completion): Argument<string> {
  return { summary, required: true, rest: false, ...(complete && { complete }) }
}

/** A word that may be there. */
export function optionalArgument(
  summary: string,
  complete?: Completion,
): Argument<string | undefined> {
  return { summary, required: false, rest: false, ...(complete && { complete }) }
}

/** Any number of words, also none. */
export function optionalArguments(
  summary: string,
  complete?: Completion,
): Argument<readonly string[]> {
  return { ...restArguments(summary, complete), required: false }
}

/** At least one word. */
export function restArguments(summary: string, complete?: Completion): Argument<readonly string[]> {
  return { summary, required: true, rest: true, ...(complete && { complete }) }
}
