/** Groups findings by cause, for the CLI, the console and notifications. */

/** A finding with those that it explains. */
export interface RootCause<F> {
  readonly cause: F
  readonly consequences: readonly F[]
}

interface Caused {
  readonly reason: string
  readonly causedBy?: string | undefined
}

/** Keeps the order. A finding whose cause is not in the list stands alone. */
export function groupByCause<F extends Caused>(findings: readonly F[]): readonly RootCause<F>[] {
  return findings
    .filter(({ causedBy }) => !findings.some(({ reason }) => reason === causedBy))
    .map((cause) => ({
      cause,
      consequences: findings.filter(({ causedBy }) => causedBy === cause.reason),
    }))
}

/** The condition of a managed app whose own backups fail or are overdue. */
export const BACKUPS_FAILING = 'BackupsFailing'
