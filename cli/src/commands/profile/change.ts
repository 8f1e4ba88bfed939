/** The type of one change to a node in the plan that `keelson profile apply` prints. */

/** One change: `+` adds, `~` changes, `-` removes, `!` is impossible. */
export interface ProfileChange {
  readonly sign: '+' | '~' | '-' | '!'
  readonly what: string
  readonly before: string
  readonly after: string
}
