/** Checks that this computer's Node.js, which the CLI copies to the servers, can run there. */
import { readFileSync } from 'node:fs'
import { machine, type as systemName } from 'node:os'
import { KeelsonError } from '@keelson/shared/errors'

/** The architecture of the programs that this CLI packs, as `uname -m` prints it. */
export const AGENT_MACHINE: string = machine()

/** Raises FAILED_PRECONDITION on a system whose programs do not run on Debian. */
export function requireLinuxWorkstation(system: string = detectSystem()): void {
  if (system === 'Linux') return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `servers cannot be set up or upgraded from ${system === 'Darwin' ? 'macOS' : system}`,
    {
      details: [
        "the CLI copies this computer's Node.js to them, which must be built for Linux with glibc",
        'run this command in a Debian VM or container, or on one of the servers',
      ],
    },
  )
}

function detectSystem(): string {
  if (systemName() !== 'Linux') return systemName()
  return readFileSync('/proc/self/maps', 'utf8').includes('/ld-musl') ? 'Linux with musl' : 'Linux'
}
