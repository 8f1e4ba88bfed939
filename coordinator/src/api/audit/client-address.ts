/**
 * Determines the client's address for the audit log, including for requests that a standby forwards
 * to the leader.
 */
import { createHmac } from 'node:crypto'
import type { CallContext } from '@keelson/shared/grpc'
import { hashSecret, secretMatches } from '@keelson/shared/pki'
import type { StateView } from '../../state/index.ts'

const HEADER = 'keelson-client'

/** The header with which a standby vouches for a client's address. Clients never see it. */
export function forwardingHeaders(state: StateView, peer: string): Record<string, string> {
  const address = hostOf(peer)
  return { [HEADER]: `${address} ${sign(state, address)}` }
}

/** The address that a standby has signed, or else that of the connection. */
export function clientAddress(
  { header, peer }: Pick<CallContext, 'header' | 'peer'>,
  state: StateView | undefined,
): string {
  const claim = header(HEADER)
  if (claim === undefined || state === undefined) return hostOf(peer)

  const [address = '', signature = ''] = claim.split(' ')
  return secretMatches(signature, hashSecret(sign(state, address))) ? address : hostOf(peer)
}

/** Only coordinators have the CA's key. */
function sign(state: StateView, address: string): string {
  const { privateKeyPem } = state.authority.get('ca')!
  return createHmac('sha256', privateKeyPem).update(`${HEADER} ${address}`).digest('hex')
}

function hostOf(peer: string): string {
  return peer.replace(/^\[?(::ffff:)?|\]?:\d+$/g, '')
}
