/** Defines the API resource for networks. */
import { networkCodec } from '@keelson/shared/codec'
import { defineResource, selectByTenant } from '../../kind.ts'
import { networkCheck } from './convergence.ts'
import { presentNetwork } from './present.ts'

/** Networks in the API, each with its nodes and how much of it is used. */
export const networks = defineResource({
  message: 'Network',
  kind: 'network',
  codec: networkCodec,
  convergence: networkCheck,
  selects: selectByTenant,
  derived: ['status'],
  present: (network, { isTenant, state }) => presentNetwork(state, network, isTenant),
})
