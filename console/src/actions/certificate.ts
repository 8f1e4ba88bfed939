/** Defines the dialogs that retire the old cluster CA and revoke node certificates. */
import { retireCa, revokeNodeCertificate } from '@keelson/shared/web'
import type { Action, Managed } from './action.ts'

/** Completes a CA rotation. Only the CLI can leave nodes or clients behind. */
export const RETIRE_CA: Action<Managed> = {
  title: 'Retire old CA',
  done: 'retired',
  method: 'RetireCa',
  async run(_, __, { send }) {
    await send(retireCa, {})
    return 'Join tokens stop working, and browsers must trust the new CA. This cannot be undone.'
  },
}

/** Revokes a node's certificate. */
export const REVOKE_NODE: Action<Managed> = {
  title: 'Revoke a node',
  done: 'revoked',
  method: 'RevokeNodeCertificate',
  fieldsOf: () => [{ name: 'node', label: 'Node name', kind: 'text', required: true }],
  async run(_, { node = '' }, { send }) {
    await send(revokeNodeCertificate, { node })
    return `${node} is offline until it is enrolled again. The other nodes drop its replication and overlay traffic, and its VMs may fail over.`
  },
}
