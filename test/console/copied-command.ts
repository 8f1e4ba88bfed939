/** Runs the commands that a form copies, as a shell would. */
import { execFileSync } from 'node:child_process'
import type { Cluster } from '../manifests/cluster.ts'

/** One command: its words without `keelson` and `-f -`, and its standard input. */
export interface CopiedCommand {
  readonly line: string
  readonly input: string
}

export function parseCommands(commands: string): CopiedCommand[] {
  const script = `keelson() { printf '%s\\0' "$*" "$(cat)"; }\n${commands}`
  const parts = execFileSync('sh', ['-c', script], { encoding: 'utf8', input: '' }).split('\0')
  return Array.from({ length: Math.floor(parts.length / 2) }, (_, index) => ({
    line: parts[2 * index]!.replace(/ -f -$/, ''),
    input: parts[2 * index + 1]!,
  }))
}

/** Expects a dry run of the first command to pass. Later ones may build on it. */
export async function dryRunCopied(
  cluster: Pick<Cluster, 'ok'>,
  commands: string,
  token?: string,
): Promise<CopiedCommand> {
  const [first] = parseCommands(commands)
  await cluster.ok(`${first!.line} --dry-run`, first!.input, token)
  return first!
}
