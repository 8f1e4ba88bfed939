/** Explains a TLS handshake that failed over a certificate's dates, which TLS does not name. */
import { errorChain, KeelsonError } from '../errors/index.ts'
import { presentedChain, validityOf } from '../pki/index.ts'

const OUT_OF_DATE = /certificate (is not yet valid|has expired)/
const TIMEOUT_MS = 2_000

/** Adds the dates of the server's certificate and the local time. Other errors are unchanged. */
export async function withCertificateDates(
  error: KeelsonError,
  address: string,
): Promise<KeelsonError> {
  if (error.code !== 'UNAUTHENTICATED' || !OUT_OF_DATE.test(errorChain(error))) return error

  const chain = await presentedChain(address, { timeoutMs: TIMEOUT_MS }).catch(() => [])
  const now = Date.now()
  const invalid = chain
    .map((certificate) => ({ isCa: certificate.ca, ...validityOf(certificate) }))
    .find(({ notAfter, notBefore }) => now < notBefore || now > notAfter)
  if (!invalid) return error

  const [from, until, here] = [invalid.notBefore, invalid.notAfter, now].map((time) =>
    new Date(time).toISOString(),
  )

  return new KeelsonError(
    'UNAUTHENTICATED',
    `the ${invalid.isCa ? 'CA ' : ''}certificate of the server at ${address} is valid from ${from} ` +
      `to ${until}, but the time here is ${here}`,
    { details: ['check the clocks of this host and of the server'], cause: error.cause },
  )
}
