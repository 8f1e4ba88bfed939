/** How a daemon ends after an error. */
import { errorChain, KeelsonError } from '../errors/index.ts'

/** Prints the error and its remedies to standard error. */
export function printError(error: unknown): KeelsonError {
  const known = KeelsonError.from(error)
  process.stderr.write(`error: ${errorChain(known)}\n`)
  for (const line of known.details) process.stderr.write(`  ${line}\n`)
  return known
}

/** Prints the error, and exits with 2 for wrong usage or else with 1. */
export function exitWithError(error: unknown): never {
  process.exit(printError(error).code === 'INVALID_ARGUMENT' ? 2 : 1)
}
