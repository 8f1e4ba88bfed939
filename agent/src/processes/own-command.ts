/** How the agent starts its own program again, for work that needs a process of its own. */
import { isSea } from 'node:sea'

/** The program and its arguments, to which a subcommand is added. */
export function ownCommand(): string[] {
  return isSea() ? [process.execPath] : [process.execPath, process.argv[1]!]
}
