/** Defines the API resource for bridges. */
import { bridgeCodec, bridgeSpecCodec } from '@keelson/shared/codec'
import { findNode } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { admitBridgeSpec } from './admit.ts'
import { findBridge } from './bridge.ts'
import { bridgeCheck } from './convergence.ts'

/** Bridges in the API. */
export const bridges = defineResource({
  message: 'Bridge',
  kind: 'ovsBridge',
  codec: bridgeCodec,
  convergence: bridgeCheck,
  find: findBridge,
  selects({ node = '' }, state) {
    if (node !== '') findNode(state, node)
    return ({ spec }) => node === '' || spec.node === node
  },
  written: {
    codec: bridgeSpecCodec,
    admit: admitBridgeSpec,
    creates: 'CreateBridge',
    updates: 'UpdateBridge',
    deletes: 'DeleteBridge',
  },
})
