/** The revoked-certificate error, which the coordinator's pure logic shares with the TLS code. */
import { KeelsonError } from '../errors/index.ts'

/** The refusal of a revoked node. */
export function certificateRevoked(node: string): KeelsonError {
  return new KeelsonError('PERMISSION_DENIED', `the certificate of node "${node}" was revoked`, {
    details: [
      'to readmit the node, run keelson node add --agent-only, or give its agent a token from:',
      `keelson cluster join-token create --node ${node}`,
    ],
  })
}
