/** What `keelson-coordinator restore --json` prints, for `keelson cluster restore`. */
export interface RestoreReport {
  /** Empty if the backup holds no cluster. */
  readonly clusterId: string
  /** Whether the state has all the changes that the nodes have archived. */
  readonly isRolledForward: boolean
  /** Where the state comes from and what it lacks, in sentences for a person. */
  readonly lines: readonly string[]
}
