/** Turns a refusal by KubeVirt's admission webhooks into a status message. */
import { KeelsonError } from '@keelson/shared/errors'

/** The cause of a refusal, or of a webhook's outage. Rethrows other errors. */
export function refusalOf(error: unknown): string {
  const { code, message } = KeelsonError.from(error)
  const isDenied = code === 'INVALID_ARGUMENT' || code === 'PERMISSION_DENIED'
  if (!isDenied && !message.includes('failed calling webhook')) throw error

  const cause = message.replace(/^.*?denied (the )?request: /, '')
  return cause.includes('preference requirements')
    ? `${cause}; change instanceType, resources or instanceProfile`
    : cause
}
