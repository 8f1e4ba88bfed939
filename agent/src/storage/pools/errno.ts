/** Converts failed system calls to actionable KeelsonErrors. */
import { type Code, KeelsonError } from '@keelson/shared/errors'

const CODE_BY_ERRNO: Readonly<Record<string, Code>> = {
  EACCES: 'PERMISSION_DENIED',
  EBUSY: 'FAILED_PRECONDITION',
  EEXIST: 'FAILED_PRECONDITION',
  EDQUOT: 'RESOURCE_EXHAUSTED',
  EFBIG: 'OUT_OF_RANGE',
  EIO: 'DATA_LOSS',
  EMFILE: 'RESOURCE_EXHAUSTED',
  ENFILE: 'RESOURCE_EXHAUSTED',
  ENOENT: 'FAILED_PRECONDITION',
  ENOSPC: 'RESOURCE_EXHAUSTED',
  ENOTDIR: 'FAILED_PRECONDITION',
  EPERM: 'PERMISSION_DENIED',
  EROFS: 'FAILED_PRECONDITION',
}

/**
 * Runs `action`, and converts a system call error into a KeelsonError "cannot <description>" with
 * the original as its cause. KeelsonErrors and other errors pass through unchanged.
 */
export async function wrapSystemErrors<T>(
  description: string,
  action: () => Promise<T>,
): Promise<T> {
  try {
    return await action()
  } catch (error) {
    const errno = errnoOf(error)
    if (error instanceof KeelsonError || errno === undefined) throw error
    throw new KeelsonError(CODE_BY_ERRNO[errno] ?? 'INTERNAL', `cannot ${description}`, {
      cause: error,
    })
  }
}

/** The symbolic errno of a failed system call, such as ENOENT. */
export function errnoOf(error: unknown): string | undefined {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  return typeof code === 'string' ? code : undefined
}

/** Awaits a file operation, and returns undefined if it fails with ENOENT. */
export async function ifExists<T>(action: Promise<T>): Promise<T | undefined> {
  try {
    return await action
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined
    throw error
  }
}
