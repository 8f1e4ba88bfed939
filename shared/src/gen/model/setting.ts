// Made of keelson/v1/setting.proto by `make gen`.

/** A cluster setting. Values are text, such as "on", "4" or "1h30m". */
export interface Setting {
  /** Name, such as "replication.heal-after". */
  readonly name: string
  /** The value in effect. */
  readonly value: string
  /** The value in a new cluster. */
  readonly defaultValue: string
  /** What the setting controls. */
  readonly description: string
  /** The valid values in words, such as "a number from 1 to 64". */
  readonly accepts: string
  /** All valid values; empty if they cannot be listed. */
  readonly choices: readonly string[]
}
