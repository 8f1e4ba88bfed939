/** A line in the plan of `keelson profile apply`. */

/** One change: `+` adds, `~` changes, `-` removes, `!` is impossible. */
export interface ProfileChange {
  readonly sign: '+' | '~' | '-' | '!'
  readonly what: string
  readonly before: string
  readonly after: string
}
