/** Sends a notification by its target's protocol, within a time limit. */
import { type DeliveryResult, isEmailTarget } from '../../kinds/index.ts'
import type { Delivery } from './delivery.ts'
import { sendEmail } from './email.ts'
import { sendWebhook } from './webhook.ts'

const TIMEOUT_MS = 20_000
/** PagerDuty takes a request for each alert. */
const PAGERDUTY_TIMEOUT_MS = 120_000

/** Raises only if `signal` aborts. Other errors are in the result, without the secrets. */
export async function sendNotification(
  delivery: Delivery,
  signal: AbortSignal,
): Promise<DeliveryResult> {
  const send = isEmailTarget(delivery.spec) ? sendEmail : sendWebhook
  const isSeries = delivery.spec.format === 'Pagerduty' && delivery.message.changes !== undefined
  const timeoutMs = isSeries ? PAGERDUTY_TIMEOUT_MS : TIMEOUT_MS
  const timeout = AbortSignal.timeout(timeoutMs)
  try {
    return await send(delivery, AbortSignal.any([signal, timeout]))
  } catch (error) {
    signal.throwIfAborted()
    const cause = timeout.aborted
      ? `no response within ${timeoutMs / 1_000} s`
      : describeError(error as NodeJS.ErrnoException)

    return { isDelivered: false, error: cause }
  }
}

/** A proxy error quotes the proxy's URL, and a mail server may echo the credentials. */
function describeError({ code = '', message }: NodeJS.ErrnoException): string {
  if (code.startsWith('ERR_PROXY')) return `proxy error ${code}`
  if (code === 'EAUTH') return 'SMTP authentication failed; check the user name and password'
  return message || code
}
