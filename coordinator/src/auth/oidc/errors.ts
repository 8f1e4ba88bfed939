/** Explains the client library's errors. Their causes can hold tokens, so none is kept. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  AuthorizationResponseError,
  ResponseBodyError,
  WWWAuthenticateChallengeError,
} from 'openid-client'

const MAX_LENGTH = 300

function describe(error: unknown): string {
  if (error instanceof ResponseBodyError || error instanceof AuthorizationResponseError) {
    return [error.error, error.error_description].filter(Boolean).join(': ')
  }

  if (error instanceof WWWAuthenticateChallengeError) {
    return error.cause[0]?.parameters.error ?? 'the credentials were rejected'
  }

  const { cause, message } = error as Error
  if (cause instanceof Response) return `${message} (HTTP status ${cause.status})`
  return cause instanceof Error ? cause.message : message
}

/** Runs a call of the library, and raises its failure as "<what>: <why>". */
export async function withOidcErrors<T>(
  code: 'FAILED_PRECONDITION' | 'UNAUTHENTICATED',
  what: string,
  call: () => Promise<T>,
): Promise<T> {
  try {
    return await call()
  } catch (error) {
    const own = [error, (error as Error).cause].find((one) => one instanceof KeelsonError)
    throw own ?? new KeelsonError(code, `${what}: ${describe(error).slice(0, MAX_LENGTH)}`)
  }
}
