/** Collects the results of preflight checks, and refuses with all failures together. */
import { KeelsonError } from '@keelson/shared/errors'

/** The result of a preflight check. One that `fails` stops the command before any change. */
export interface Check {
  /** Absent or empty if it concerns all servers of the command. */
  readonly server?: string
  /** Its title, for checks that are also listed when they pass. */
  readonly name?: string
  readonly result: 'ok' | 'warning' | 'fails'
  /** What was found, and the remedy. */
  readonly text: string
}

/** Collects the checks that did not pass. */
export interface Report {
  readonly problems: readonly Check[]
  add(check: Check): void
  fail(server: string, text: string): void
  warn(server: string, text: string): void
  hasFailures(): boolean
}

export function failedCheck(server: string, text: string): Check {
  return { server, result: 'fails', text }
}

/** An empty report. */
export function createReport(): Report {
  const problems: Check[] = []

  function add(check: Check): void {
    const { result, server = '' } = check
    if (result !== 'ok') problems.push({ server, result, text: titledText(check) })
  }

  return {
    problems,
    add,
    fail: (server, text) => add(failedCheck(server, text)),
    warn: (server, text) => add({ server, result: 'warning', text }),
    hasFailures: () => problems.some(({ result }) => result === 'fails'),
  }
}

function titledText({ name, text }: Check): string {
  return name ? `${name}: ${text}` : text
}

/** One line for each distinct problem, with all servers that have it. */
export function problemLines(checks: readonly Check[], result: Check['result']): string[] {
  const selected = checks.filter((check) => check.result === result)

  return [...Map.groupBy(selected, titledText)].map(([text, same]) => {
    const servers = [...new Set(same.map(({ server }) => server))].join(', ')
    return servers ? `${servers}: ${text}` : text
  })
}

/** Raises FAILED_PRECONDITION with all failed checks, if there are any. */
export function refuseFailures(
  checks: readonly Check[],
  message = 'preflight checks failed; nothing was changed',
): void {
  const details = problemLines(checks, 'fails')
  if (details.length > 0) throw new KeelsonError('FAILED_PRECONDITION', message, { details })
}
